"""What an `App` asks of the calls that its start functions and services make on its connection."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar

from acemq.topology.names import ordered_queue_of

_CURRENT: ContextVar[AppRules | None] = ContextVar("acemq_app_rules", default=None)


def may_run_jobs() -> bool:
    """Whether the caller may start a worker. `Jobs` need no connection, so the rules of any `App` count."""
    return (rules := _CURRENT.get()) is None or rules.consumes


class AppRules:
    """The rules of one run of an `App`. They hold within `in_force`, and in the tasks that are started there.

    Other users of the connection, such as the requests of a web server, are not affected.
    """

    def __init__(self) -> None:
        self.consumes = True
        self.waits = True
        """Whether calls wait for the first connection without a limit. That ends with the stop."""
        self.may_relay: Callable[[object], bool] = lambda store: True
        """Whether the records of an outbox store may be published. A test harness protects real ones."""
        self.keeps_offsets = True
        """Whether readers of streams use their offset stores. A test harness has other streams than the stores know."""
        self._asked: dict[str, None] | None = {}

    @contextmanager
    def in_force(self) -> Generator[None]:
        token = _CURRENT.set(self)
        try:
            yield
        finally:
            _CURRENT.reset(token)

    @property
    def are_in_force(self) -> bool:
        return _CURRENT.get() is self

    def may_consume(self, source: str) -> bool:
        """Whether the caller may fetch from a queue or an outbox that it shares with other processes."""
        if not self.are_in_force:
            return True
        if self._asked is not None and ordered_queue_of(source) not in self._asked:
            self._asked[source] = None
        return self.consumes

    def may_publish_from(self, outbox: object) -> bool:
        return not self.are_in_force or self.may_relay(outbox)

    @property
    def may_keep_offsets(self) -> bool:
        return not self.are_in_force or self.keeps_offsets

    def end_start(self) -> list[str]:
        """Return what `may_consume` was asked for during the start. An ordered queue stands for its partitions."""
        asked, self._asked = self._asked, None
        return list(asked or ())
