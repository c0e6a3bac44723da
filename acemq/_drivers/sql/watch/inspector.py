"""The rules of a watch. The duration of a statement is never a reason to end it.

A probe asks one server for its sessions in each round. An address may lead to several, so the probe decides nothing
about a connection to another server. A connection is ended in four cases:

- Its server does not have its session.
- The probe gets no answer, and neither do new logins.
- The probe gets no answer, and then a new probe or another server does answer. Older connections have one round to
  complete their work, unless the server is running their statement. This case also holds behind a pooler.
- The other machine no longer acknowledges its packets.

Time is counted in ticks of about a second, so a process that was itself frozen does not blame the server.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable

import msgspec

from acemq._drivers.sql.errors import error_text

from .connections import PendingLogin, WatchedConnection
from .probe import Orphan, Probe, Survey

log = logging.getLogger("acemq.sql")

ROUND_TICKS = 5
SILENCE_TICKS = 15
FROZEN_ROUNDS = 7
"""A session is ended when it was an orphan in so many rounds in a row. After an outage, its process thus has time to
send a heartbeat."""
_FAILURES_OF_REFUSAL = 4


class _Inquiry(msgspec.Struct):
    probe: Probe
    opened_at: int
    asked_at: int = 0
    is_read: bool = False
    is_overtaken: bool = False


class Inspector:
    """Any thread may add to `connections` and `logins`. One thread calls the methods."""

    def __init__(self, endpoint: str, open_probe: Callable[[], Probe]) -> None:
        self._endpoint, self._open_probe = endpoint, open_probe
        self.now = 0
        self.connections: set[WatchedConnection] = set()
        self.logins: set[PendingLogin] = set()
        self._current: _Inquiry | None = None
        self._overdue: _Inquiry | None = None
        """The first probe without an answer stays open, because a late answer shows that the server was only slow."""
        self._next_round_at = ROUND_TICKS
        self._heard_at = 0
        self._failures = 0
        self._latest: Survey | None = None
        self._has_missed_answer = False
        """Whether a probe that had logged in was overdue since the latest survey."""
        self._orphan_rounds: dict[Orphan, int] = {}

    @property
    def is_refused(self) -> bool:
        """Whether the probes keep failing, so that this process sends no heartbeat."""
        return self._failures >= _FAILURES_OF_REFUSAL

    def tick(self, *, is_worker: bool) -> None:
        """A worker always probes. Another process does so only while it uses a connection for long."""
        self.now += 1
        self.connections -= {each for each in self.connections.copy() if not each.is_open}
        late = [each for each in self.connections.copy() if each.deadline < self.now]
        if late:
            self._end(late, "it has not answered a claim in time")
            self.end_idle()
        self._read_overdue()
        self._read_current()
        if is_worker and self._is_silent:  # A plain handler keeps its partition for as long as its login waits.
            self._give_up_logins(before=self.now - ROUND_TICKS)
        if self.now >= self._next_round_at:
            self._end((each for each in self.connections.copy() if each.is_unreachable), "their packets are lost")
            if is_worker or self._has_long_use():
                self._begin_round()
            else:
                self.rest()

    def begin_heartbeat(self) -> None:
        """Any thread may ask for the first round at the next tick, because an earlier freeze would go unnoticed."""
        if self._current is None and self._latest is None and not self._failures:
            self._next_round_at = self.now

    def rest(self) -> None:
        """Close the probes, and forget their answers."""
        self._close_current()
        self._close_overdue()
        self._latest = None
        self._orphan_rounds = {}
        self._next_round_at = self.now + ROUND_TICKS

    def end_idle(self) -> None:
        """Any thread may call this after a time limit. A firewall silences idle connections, but not the probe."""
        for each in self.connections.copy():
            if each.used_since is None:
                each.end_reason = reason = "another connection has gone silent"
                if each.used_since is None:  # A pool that takes it from now on sees the reason, and replaces it.
                    each.end(reason)

    @property
    def _is_silent(self) -> bool:
        return self._overdue is not None and self.now - self._heard_at >= SILENCE_TICKS

    def _has_long_use(self) -> bool:
        starts = [each.used_since for each in self.connections.copy()] + [each.began_at for each in self.logins.copy()]
        return any(start is not None and self.now - start > 1 for start in starts)

    # Asking

    def _begin_round(self) -> None:
        if self._current is not None and not self._current.is_read:
            self._note_no_answer(self._current)
        overdue = self._overdue
        if overdue is not None and overdue.probe.has_logged_in and self._is_silent:
            self._end(self._probed_before(self.now - 1), f"it has not answered for {SILENCE_TICKS} s")
        inquiry = self._current = self._current or _Inquiry(self._open_probe(), self.now)
        inquiry.asked_at = self.now
        inquiry.is_read = False
        self._next_round_at = self.now + ROUND_TICKS
        # A session can have its mark before a blocked event loop reads the answer, so all get a heartbeat.
        sessions = {each.session for each in self.connections.copy() if each.session is not None}
        inquiry.probe.ask(sessions, {each for each, rounds in self._orphan_rounds.items() if rounds >= FROZEN_ROUNDS})

    def _note_no_answer(self, inquiry: _Inquiry) -> None:
        self._orphan_rounds = {}
        self._has_missed_answer |= inquiry.probe.has_logged_in
        if self._overdue is None:
            self._overdue = inquiry
            self._current = None
            self._heard_at = inquiry.asked_at
            return
        if inquiry.probe.has_logged_in:  # A pooler whose sessions are all busy still accepts logins.
            self._heard_at = self.now
        self._close_current()

    def _read_overdue(self) -> None:
        overdue = self._overdue
        if overdue is None or overdue.probe.outcome is None:
            return
        if isinstance(overdue.probe.outcome, Exception):
            self._close_overdue()
            return
        self._close_current()
        self._current = overdue
        self._overdue = None
        if overdue.is_overtaken:
            overdue.is_overtaken = False
            for each in self.connections.copy():
                each.is_doubted = False

    def _read_current(self) -> None:
        inquiry = self._current
        if inquiry is None or inquiry.is_read or (outcome := inquiry.probe.outcome) is None:
            return
        inquiry.is_read = True
        if isinstance(outcome, Survey):
            self._failures = 0
            self._judge(inquiry, outcome)
            return
        self._failures += 1
        if self._failures == _FAILURES_OF_REFUSAL and self.connections:
            log.warning(
                "the database %s cannot be watched: %s. Until it accepts one more connection, a failover or a "
                "freeze of this process can go unnoticed",
                self._endpoint,
                error_text(outcome),
            )
        self._close_current()
        self._orphan_rounds = {}
        if self._latest is None or not self._latest.is_direct:  # A busy pooler may also refuse further clients.
            self._heard_at = self.now

    def _close_current(self) -> None:
        if self._current is not None:
            self._current.probe.close()
            self._current = None

    def _close_overdue(self) -> None:
        if self._overdue is not None:
            self._overdue.probe.close()
            self._overdue = None

    # Judging

    def _judge(self, inquiry: _Inquiry, survey: Survey) -> None:
        self._heard_at = self.now
        self._orphan_rounds = {each: self._orphan_rounds.get(each, 0) + 1 for each in survey.orphans}
        running = {(survey.server, session) for session, is_running in survey.sessions.items() if is_running}
        doubted = (each for each in self.connections.copy() if each.is_doubted)
        stuck = (each for each in doubted if (each.server, each.session) not in running)
        self._end(stuck, "only newer connections get answers, as after a failover")
        self._give_up_logins(before=min(inquiry.opened_at, self.now - ROUND_TICKS))
        self._doubt_after_failover(inquiry, survey)
        self._latest = survey
        self._has_missed_answer = False
        if survey.is_direct:
            self._end_without_session(inquiry, survey)
        servers = {each.server for each in self.connections.copy()} - {None}
        if servers and survey.server not in servers:  # The next probe may reach a server that this process uses.
            self._close_current()

    def _doubt_after_failover(self, inquiry: _Inquiry, survey: Survey) -> None:
        doubted: list[WatchedConnection] = []
        if self._has_missed_answer and self._latest is not None and self._latest.server != survey.server:
            doubted += self._probed_before(inquiry.asked_at)
        overdue = self._overdue
        if overdue is not None and overdue.probe.has_logged_in and not overdue.is_overtaken:
            overdue.is_overtaken = True
            doubted += self._probed_before(overdue.asked_at + 1 if survey.is_direct else inquiry.asked_at)
        else:
            self._close_overdue()
        for each in doubted:
            each.is_doubted = True

    def _end_without_session(self, inquiry: _Inquiry, survey: Survey) -> None:
        visible = (each for each in self._probed_before(inquiry.asked_at) if each.user == survey.user)
        # A new connection has one round to tell its server.
        located = (each for each in visible if each.server or each.opened_at < inquiry.asked_at - ROUND_TICKS)
        self._end((each for each in located if each.session not in survey.sessions), "it does not have their sessions")

    def _give_up_logins(self, *, before: int) -> None:
        for login in self.logins.copy():
            if login.began_at < before:
                login.give_up()

    def _probed_before(self, tick: int) -> list[WatchedConnection]:
        """Return the older connections, except those to another server than that of the latest survey."""
        server = None if self._latest is None else self._latest.server
        return [each for each in self.connections.copy() if each.opened_at < tick and each.server in (None, server)]

    def _end(self, connections: Iterable[WatchedConnection], reason: str) -> None:
        ending = [each for each in connections if each.is_open]
        if in_use := sum(each.used_since is not None for each in ending):
            log.warning("ending %d connections to the database %s: %s", in_use, self._endpoint, reason)
        for each in ending:
            each.end(reason)
