"""Watches the transaction that holds a claim, so that it is committed at the right time, and is known to be."""

from sqlalchemy import Connection
from sqlalchemy.orm import Session, SessionTransactionOrigin

from acemq._drivers.sql.caught_errors import refuse_commit_after_rollback
from acemq._drivers.sql.commit_calls import follow_commit
from acemq._drivers.sql.joining import writing_connection
from acemq._drivers.sql.session_hooks import add_session_hook, remove_session_hook
from acemq.errors import AcemqError, FatalError


class ClaimTransaction:
    """The transaction of a session, from its claim on. It refuses a commit until `allow_commit`, but no savepoint."""

    def __init__(self, session: Session, handler: str) -> None:
        self._session, self._handler = session, handler
        self.connection = writing_connection(session)
        self._transaction = transaction = session.get_transaction()
        self._has_begin_block = transaction is not None and transaction.origin is SessionTransactionOrigin.BEGIN
        self._may_commit = False
        self._has_tried_commit = False
        self._is_committed = False
        refuse_commit_after_rollback(self.connection)
        # If the connection has begun first, the commit of its session commits nothing.
        self._outer = follow_commit(self.connection) if isinstance(session.bind, Connection) else None
        add_session_hook(session, "before_commit", self.before_commit)
        add_session_hook(session, "after_commit", self.after_commit)

    def check_open(self) -> None:
        """Raise if the handler has ended the transaction: its later writes are not in that of the claim."""
        if self._has_tried_commit or not self._is_current:
            raise self._ended_error()

    @property
    def outlives_dependency(self) -> bool:
        """False if the dependency has no `begin()` block, and is going to close the connection under its session."""
        return self._has_begin_block or not isinstance(self._session.bind, Connection)

    def allow_commit(self) -> None:
        """Let the dependency that has opened the session write its last rows and commit. Then ask `needs_commit`."""
        self._may_commit = True
        if not self._has_begin_block:
            # Some dependencies commit before they close the session, and others leave that to their routes. Nothing
            # tells them apart in advance, and SQLAlchemy has no event before a close.
            vars(self._session)["close"] = _stay_open

    def needs_commit(self) -> bool:
        """Whether the dependency has left the commit to its caller. Raises if the transaction is lost."""
        if self._is_committed and self._is_rolled_back:
            raise AcemqError(
                f"nothing of handler {self._handler!r} is committed: the dependency of its session has closed the "
                "connection without a commit. Open that connection with engine.begin()"
            )
        if self._is_committed:
            return False
        if self._has_tried_commit or not self._is_current:
            raise AcemqError(
                f"nothing of handler {self._handler!r} is known to be committed: the dependency of its session has "
                "rolled back, or has caught the error of the commit. Let that error pass"
            )
        return True

    def note_rollback(self) -> None:
        """The work is undone, so the dependency may do with its session what it likes."""
        self._may_commit = True

    def close(self) -> None:
        """Stop watching."""
        vars(self._session).pop("close", None)
        remove_session_hook(self._session, "before_commit", self.before_commit)
        remove_session_hook(self._session, "after_commit", self.after_commit)

    @property
    def _is_rolled_back(self) -> bool:
        return self._outer is not None and not (self._outer.transaction.is_active or self._outer.is_committed)

    @property
    def _is_current(self) -> bool:
        return self._session.get_transaction() is self._transaction

    def before_commit(self, session: Session) -> None:
        if not session.in_nested_transaction():
            self._has_tried_commit = True
            if not self._may_commit:
                raise self._ended_error()

    def after_commit(self, session: Session) -> None:
        if self._is_current and not session.in_nested_transaction():
            self._is_committed = True

    def _ended_error(self) -> FatalError:
        return FatalError(
            f"handler {self._handler!r} ended the transaction of its unit by itself; "
            "leave commit and rollback to once(), and return or raise"
        )


def _stay_open() -> None:
    """Stands in for the `close` of a session, which would roll back."""
