"""Keeps one probe on each server that a process uses, because an address may lead to several."""

import logging
from collections.abc import Callable, Iterator, Set

from acemq._drivers.sql.errors import error_code, error_text

from .connections import WatchedConnection
from .probe import LoginNeedsLoopError, Orphan, Probe, Survey

log = logging.getLogger("acemq.sql")

FROZEN_ROUNDS = 7
"""A session is ended when it was an orphan in so many rounds in a row. After an outage, its process thus has time to
send a heartbeat."""
_FAILURES_OF_REFUSAL = 4
_BARRED_TICKS = 600
_POSTGRES_DENIED = "42501"


class Inquiry:
    """A probe and its latest question."""

    def __init__(self, probe: Probe, now: int) -> None:
        self.probe = probe
        self.opened_at = self.asked_at = now
        self.is_answered = False
        self.is_overdue = False
        self.server: str | None = None
        """The server that gave the latest answer."""
        self.orphan_rounds: dict[Orphan, int] = {}


class ServerProbes:
    def __init__(self, endpoint: str, open_probe: Callable[[], Probe], connections: set[WatchedConnection]) -> None:
        self._endpoint, self._open_probe, self._connections = endpoint, open_probe, connections
        self.inquiries: list[Inquiry] = []
        """The oldest is first."""
        self.failures = 0
        self.heard_at = 0
        """When a probe has last got an answer, or a new one has logged in."""
        self.barred_until: float | None = None
        """When to try again, if the latest probe has failed for a reason that does not pass by itself."""

    @property
    def overdue(self) -> list[Inquiry]:
        return [each for each in self.inquiries if each.is_overdue]

    def cover(self, servers: Set[str]) -> bool:
        """Whether there is a probe that answers, and one on each of these servers."""
        covered = {each.server for each in self.inquiries if not each.is_overdue}
        return bool(covered) and servers <= covered

    def add(self, now: int) -> None:
        if self.barred_until is not None and now < self.barred_until:
            return
        inquiry = Inquiry(self._open_probe(), now)
        self.inquiries.append(inquiry)
        self._ask(inquiry, now)

    def ask_all(self, now: int) -> None:
        """An overdue probe stays open, because a late answer shows that its server was only slow."""
        for each in self.inquiries.copy():
            if each.is_answered:
                self._ask(each, now)
            elif each.server is None and self.overdue and not each.is_overdue:
                if each.probe.has_logged_in:
                    self.heard_at = now
                self._close(each)
            else:
                each.is_overdue = True
                each.orphan_rounds = {}

    def read(self, now: int) -> Iterator[tuple[Inquiry, Survey]]:
        """Yield the new answers, and close the probes that have failed or are no longer needed."""
        for each in self.inquiries.copy():
            outcome = each.probe.outcome
            if outcome is None or each.is_answered or each not in self.inquiries:
                continue
            if isinstance(outcome, Exception):
                self._close(each)
                self._note_failure(outcome, now)
                continue
            self.failures = 0
            self.barred_until = None
            self.heard_at = now
            each.is_answered = True
            each.is_overdue = False
            each.server = outcome.server
            each.orphan_rounds = {orphan: each.orphan_rounds.get(orphan, 0) + 1 for orphan in outcome.orphans}
            yield each, outcome
            if self._is_spare(each):
                self._close(each)

    def close_overdue(self, server: str | None, *, before: int) -> None:
        for each in self.overdue:
            if each.server == server and each.opened_at < before:
                self._close(each)

    def close(self) -> None:
        for each in self.inquiries.copy():
            self._close(each)

    def _ask(self, inquiry: Inquiry, now: int) -> None:
        inquiry.asked_at = now
        inquiry.is_answered = False
        # A session can have its mark before a blocked event loop reads the answer, so all get a heartbeat.
        own = (each.session for each in self._connections.copy())
        frozen = {each for each, rounds in inquiry.orphan_rounds.items() if rounds >= FROZEN_ROUNDS}
        inquiry.probe.ask({session for session in own if session is not None}, frozen)

    def _is_spare(self, inquiry: Inquiry) -> bool:
        others = [each for each in self.inquiries if each is not inquiry and each.server and not each.is_overdue]
        used = {each.server for each in self._connections.copy()}
        if inquiry.server in used:
            return any(each.server == inquiry.server for each in others)
        return bool(others)

    def _note_failure(self, error: Exception, now: int) -> None:
        self.failures += 1
        if isinstance(error, LoginNeedsLoopError):
            if self.barred_until is None:
                log.info("the database %s is not watched: its login awaits code of the program", self._endpoint)
            self.barred_until = now + _BARRED_TICKS
        elif error_code(error) == _POSTGRES_DENIED:
            if self.barred_until is None:
                self._warn(error, "Let its user read pg_stat_activity and pg_locks, and take advisory locks")
            self.barred_until = now + _BARRED_TICKS
        elif self.failures == _FAILURES_OF_REFUSAL and self._connections:
            self._warn(error, "Let it accept one more connection")

    def _warn(self, error: Exception, remedy: str) -> None:
        log.warning(
            "the database %s cannot be watched, so a failover or a freeze of this process can go unnoticed: %s. "
            "%s, or set ACEMQ_DATABASE_WATCH=false",
            self._endpoint,
            error_text(error),
            remedy,
        )

    def _close(self, inquiry: Inquiry) -> None:
        inquiry.probe.close()
        self.inquiries = [each for each in self.inquiries if each is not inquiry]
