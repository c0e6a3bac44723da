"""The state of a transaction in which a handler ends its own job, by `finish_in` or under `once`."""

from collections.abc import Generator
from contextlib import contextmanager
from typing import Protocol

from acemq.engine.dependencies import is_success
from acemq.errors import FatalError
lazy from acemq.jobs.worker.guards.sessions import FinishInSession


class EndingTransaction(Protocol):
    @property
    def is_active(self) -> bool: ...


class OwnEnd:
    """Tells the worker whether the handler has written the end of its job, and whether that has committed."""

    transaction: EndingTransaction | None = None
    """The transaction in which the end is written. `None`: the worker will write it."""
    session: FinishInSession | None = None
    """Tells whether the session of `finish_in` has committed or rolled back."""
    _is_writing = False

    @property
    def holds_lock(self) -> bool:
        """Whether the transaction locks the job: a heartbeat would wait for it, and recovery skips it."""
        return self._is_writing or (self.transaction is not None and self.transaction.is_active)

    @contextmanager
    def writing(self) -> Generator[None]:
        self._is_writing = True
        try:
            yield
        finally:
            self._is_writing = False

    def check_not_dropped(self, result: object) -> None:
        """Raise if the handler reports a success, although its session was closed without a commit."""
        if self.session and self.session.is_undecided and not self.holds_lock and is_success(result):
            raise FatalError("the session of finish_in was closed without a commit, so its work is lost; commit it")
