"""The rules of a watch. The duration of a statement is never a reason to end it.

In each round, the probes ask their servers for the sessions. A connection is ended in four cases:

- Its server does not have its session.
- It is stuck: it waits for its server, which waits for it.
- Its server no longer answers its probe, and either another server answers, or no login or statement succeeds.
- The other machine no longer acknowledges its packets.

A pooler hides the server and the session of a connection, and a full one can be as silent as a frozen one. Behind a
pooler, a connection is therefore judged only in three cases:

- The mark of its claim shows its session.
- It is *doubted*: a probe got no answer, a newer probe or another server did answer, and it has received nothing since.
- It has waited for longer than a pooler lets it wait for a session, and the slow work of that moment has ended.

A server or a pool that no probe has reached is not judged, as it may be running the statement while new logins lead
elsewhere. Such waits are reported as `standstill`.

Time is counted in ticks of about a second, so a process that was itself frozen does not blame the server.
"""

import logging
import threading
from collections.abc import Callable, Iterable

import msgspec

from .connections import PendingLogin, QuietPeriod, WatchedConnection
from .probe import Inquiry, Probe, ServerProbes, Survey

log = logging.getLogger("acemq.sql")

ROUND_TICKS = 5
SILENCE_TICKS = 15
STUCK_TICKS = 15
STANDSTILL_TICKS = 40
POOL_WAIT_TICKS = 130
"""By default, PgBouncer ends a wait for a session after 120 s (`query_wait_timeout`)."""
_SEARCH_TICKS = 60
"""New probes look for the server of a connection for this time after its login, and while it is in use."""


class _Silence(msgspec.Struct):
    """A question that a server has not answered within a round."""

    asked_at: int
    overtaken_at: int | None = None


class Inspector:
    """Any thread may add to `connections` and `logins`, and call the methods. None of them waits for a server."""

    def __init__(self, endpoint: str, open_probe: Callable[[], Probe]) -> None:
        self._endpoint = endpoint
        self.now = 0
        self.connections: set[WatchedConnection] = set()
        self.logins: set[PendingLogin] = set()
        self.probes = ServerProbes(endpoint, open_probe, self.connections)
        self._silences: dict[str | None, _Silence] = {}
        """The key is the server. It is `None` for a probe that has only logged in."""
        self._next_round_at = ROUND_TICKS
        self._lock = threading.Lock()

    @property
    def standstill(self) -> str | None:
        """Describe the longest wait for a statement that no server is known to run, if that wait is too long."""
        waits = (each.quiet for each in self._in_use() if each.quiet.is_waiting and each.is_open)
        ticks = max((self.now - each.explained_at for each in waits), default=0)
        if ticks < STANDSTILL_TICKS or self.probes.barred_until is not None:
            return None
        return f"the database {self._endpoint} has not answered a statement for {ticks} s, and may not be running it"

    def tick(self) -> None:
        with self._lock:
            self.now += 1
            self.forget_closed()
            for each in self.connections.copy():  # A pool pings a connection before it counts as used.
                each.observe(self.now)
            if late := [each for each in self.connections.copy() if each.deadline < self.now]:
                self._end(late, "it has not answered a claim in time")
                self.end_idle()
            for inquiry, survey in self.probes.read(self.now):
                self._judge(inquiry, survey)
            if self._silent():  # A plain handler keeps its partition for as long as its login waits.
                self._give_up_logins(before=self.now - ROUND_TICKS)
            if self.now >= self._next_round_at:
                self._end((each for each in self.connections.copy() if each.is_unreachable), "their packets are lost")
                self._begin_round()

    def forget_closed(self) -> None:
        self.connections -= {each for each in self.connections.copy() if not each.is_open}

    def begin_heartbeat(self) -> Probe | None:
        """Open the first probe now. Return it for as long as its first answer is worth waiting for."""
        # A handler of the log can use the database during a tick.
        if not self.probes.inquiries and not self.probes.failures and self._lock.acquire(timeout=0.1):
            try:
                if not self.probes.inquiries:
                    self._begin_round()
            finally:
                self._lock.release()
        first = next(iter(self.probes.inquiries), None)
        return None if first is None or first.is_overdue or self.probes.failures else first.probe

    def rest(self) -> None:
        """Close the probes, and forget their answers."""
        with self._lock:
            self.probes.close()
            self._silences = {}
            self._next_round_at = self.now + ROUND_TICKS

    def end_idle(self) -> None:
        """Call this after a time limit. A firewall silences idle connections, but not the probe."""
        for each in self.connections.copy():
            if each.used_since is None:
                each.end_reason = reason = "another connection has gone silent"
                if each.used_since is None:  # A pool that takes it from now on sees the reason, and replaces it.
                    each.end(reason)

    # Asking

    def _begin_round(self) -> None:
        self._next_round_at = self.now + ROUND_TICKS
        self.probes.ask_all(self.now)
        for inquiry in self.probes.overdue:
            if inquiry.probe.has_logged_in:
                self._silences.setdefault(inquiry.server, _Silence(inquiry.asked_at))
        for inquiry in self._silent():
            direct = [each for each in self._of(inquiry.server, before=self.now - 1) if not each.is_pooled]
            if inquiry.probe.has_logged_in and all(self.now - each.received_at >= SILENCE_TICKS for each in direct):
                self._end(direct, f"it has not answered for {SILENCE_TICKS} s")
        if self._needs_new_probe():
            self.probes.add(self.now)

    def _needs_new_probe(self) -> bool:
        recent = [each for each in self.connections.copy() if each.opened_at > self.now - _SEARCH_TICKS]
        servers = {each.server for each in recent + self._in_use() if each.server is not None}
        has_slow_login = any(each.began_at < self.now - ROUND_TICKS for each in self.logins.copy())
        return has_slow_login or not self.probes.cover(servers)

    def _silent(self) -> list[Inquiry]:
        heard_at = self.probes.heard_at
        return [each for each in self.probes.overdue if self.now - max(each.asked_at, heard_at) >= SILENCE_TICKS]

    # Judging

    def _judge(self, inquiry: Inquiry, survey: Survey) -> None:
        self._give_up_logins(before=min(inquiry.opened_at, self.now - ROUND_TICKS))
        self.probes.close_overdue(None, before=inquiry.opened_at)
        for server, silence in self._silences.copy().items():
            self._judge_silence(server, silence, inquiry, survey)
        if self._silences and inquiry.asked_at == inquiry.opened_at:  # The next login may reach the silent server.
            self.probes.add(self.now)
        if survey.is_direct:
            self._end_without_session(inquiry, survey)
        self._end_stuck(inquiry, survey)

    def _judge_silence(self, server: str | None, silence: _Silence, inquiry: Inquiry, survey: Survey) -> None:
        is_other_server = server not in (None, survey.server)
        if silence.overtaken_at is None and (is_other_server or inquiry.opened_at > silence.asked_at):
            silence.overtaken_at = self.now
            for each in self._of(server, before=inquiry.asked_at):
                each.is_doubted = True
            self.end_idle()
        if is_other_server and silence.overtaken_at is not None:
            if self.now - silence.overtaken_at < ROUND_TICKS:
                return
            doubted = (each for each in self._of(server, before=self.now) if each.is_doubted)
            # A pooler may have given a later transaction to the other server.
            lost = (each for each in doubted if not each.is_pooled or each.quiet.since <= silence.asked_at + 1)
            self._end(lost, "only another server answers, as after a failover")
        del self._silences[server]
        self.probes.close_overdue(server, before=self.now)

    def _end_without_session(self, inquiry: Inquiry, survey: Survey) -> None:
        visible = (each for each in self._of(survey.server, before=inquiry.asked_at) if each.user == survey.user)
        # A new connection has one round to tell its server.
        located = (each for each in visible if each.server or each.opened_at < inquiry.asked_at - ROUND_TICKS)
        self._end((each for each in located if each.session not in survey.sessions), "it does not have their sessions")

    def _end_stuck(self, inquiry: Inquiry, survey: Survey) -> None:
        """Two surveys must agree, because an answer may be on its way during the first."""
        stuck: list[WatchedConnection] = []
        for each in self.connections.copy():
            quiet = each.quiet
            if each.server not in (None, survey.server) or quiet.since >= inquiry.asked_at:
                continue
            if (each.server is not None or each.is_pooled) and survey.state_of(each) == "running":
                quiet.explained_at = self.now
            if each.is_pooled:
                _narrow_possible_sessions(each, survey, inquiry.asked_at)
            if not _looks_stuck(each, survey):
                quiet.stuck_since = None
            elif quiet.stuck_since is None:
                quiet.stuck_since = self.now
            elif inquiry.asked_at > quiet.stuck_since and self.now - quiet.explained_at >= STUCK_TICKS:
                stuck.append(each)
        if stuck:
            self._end(stuck, "they get no answer although it runs none of their statements")
            self.end_idle()

    def _give_up_logins(self, *, before: int) -> None:
        for login in self.logins.copy():
            if login.began_at < before:
                login.give_up()

    def _in_use(self) -> list[WatchedConnection]:
        return [each for each in self.connections.copy() if each.used_since is not None]

    def _of(self, server: str | None, *, before: int) -> list[WatchedConnection]:
        """Return the connections from before that tick, except those that are known to lead to another server."""
        return [each for each in self.connections.copy() if each.opened_at < before and each.server in (None, server)]

    def _end(self, connections: Iterable[WatchedConnection], reason: str) -> None:
        ending = [each for each in connections if each.is_open]
        if in_use := sum(each.used_since is not None for each in ending):
            log.warning("ending %d connections to the database %s: %s", in_use, self._endpoint, reason)
        for each in ending:
            each.end(reason)


def _narrow_possible_sessions(connection: WatchedConnection, survey: Survey, asked_at: int) -> None:
    quiet = connection.quiet
    if survey.pool is None or (survey.server, survey.pool) != (connection.first_server, connection.pool):
        quiet.may_run_unseen = True
    if quiet.possible_sessions is not None:
        quiet.possible_sessions &= survey.slow_sessions
    elif asked_at - quiet.since >= POOL_WAIT_TICKS:
        quiet.possible_sessions = frozenset(survey.slow_sessions)


def _is_run_by_no_session(quiet: QuietPeriod, survey: Survey) -> bool:
    if quiet.possible_sessions is None or quiet.may_run_unseen or not quiet.is_waiting:
        return False
    states = {survey.sessions[each] for each in quiet.possible_sessions}
    # Outside of a call, the program may pause within a statement.
    return "running" not in states if quiet.is_in_call else not states


def _looks_stuck(connection: WatchedConnection, survey: Survey) -> bool:
    quiet = connection.quiet
    is_cut_off = connection.is_cut_off
    state = survey.state_of(connection)
    is_hidden = state is None if connection.is_pooled else connection.server is None and not survey.is_direct
    if is_hidden:
        is_other_pool = survey.server == connection.first_server and survey.pool != connection.pool
        return (is_cut_off and not survey.slow_sessions and not is_other_pool) or _is_run_by_no_session(quiet, survey)
    match state:
        case "running" | None:
            return False
        case "writing" if quiet.traffic is not None:
            return not quiet.traffic.has_unread
        case "idle":
            return quiet.is_waiting or is_cut_off
        case "reading" if not connection.has_pipelines:
            return quiet.is_waiting or is_cut_off
        case _:  # The program may pause after data that needs no answer.
            return (quiet.is_waiting and quiet.is_in_call) if quiet.traffic else is_cut_off
