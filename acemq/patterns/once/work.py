"""What a run needs of its transaction. `session_work.py` and `django_work.py` implement it."""

from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import Any, Protocol, Self

from sqlalchemy import Connection, text

from acemq._drivers.sql.watch.statements import MARK_TRANSACTION, ClaimMark
from acemq._util.inspection import implements
from acemq.core.claims.requests import ClaimRequest, OnceClaim
from acemq.errors import ConfigurationError
from acemq.patterns.once.function import OnceFunction, Stages
from acemq.patterns.once.other_sessions import OtherSessions
from acemq.patterns.once.unit import UnitOfWork
from acemq.patterns.outbox import Outbox
from acemq.stores import OutboxRecord
from acemq.stores.sql import DbIdempotencyStore


class Work(Protocol):
    """The transaction of one run. The methods are in the order of their calls."""

    others: OtherSessions
    is_prepared: bool
    """Whether `prepare_commit` has succeeded."""

    async def __aenter__(self) -> Self: ...

    async def choose(self, values: Sequence[object]) -> DbIdempotencyStore:
        """Choose among the sessions that dependencies have given, and return the inbox of that database."""
        ...

    async def begin(self, *, may_nest: bool = False) -> None:
        """Begin the transaction without a key. `may_nest`: it may be a savepoint in an open block of Django."""

    async def run_sync[T](self, call: Callable[[Any], T]) -> T:
        """Make a call with the synchronous session, or with Django's connection."""
        ...

    async def claim(self, request: ClaimRequest, retention: timedelta) -> OnceClaim:
        """Claim a key. The first claim begins the transaction."""
        ...

    async def claim_new(self, requests: Sequence[ClaimRequest], retention: timedelta) -> dict[str, OnceClaim]:
        """Claim further keys in one statement. Those that the result lacks are left to `claim`."""
        ...

    async def on_connection[T](self, call: Callable[[Connection], T]) -> T:
        """Run statements of acemq in the transaction of the claim."""
        ...

    async def drop_connection(self) -> None:
        """Keep later runs from using the connection of a failed claim."""

    async def hand_over(self, token: int) -> UnitOfWork | None:
        """Give the transaction to the function. From now on, refuse writes in other transactions."""

    def check_open(self) -> None:
        """Raise if the handler has ended the transaction."""

    def outbox(self) -> Outbox | None:
        """Return the outbox in the database of the transaction, if there is one."""

    async def add_to_outbox(self, record: OutboxRecord) -> None: ...
    async def flush(self) -> None:
        """Send the function's pending writes, and raise if an error that it has caught has ended the transaction."""

    async def load_expired(self, result: object) -> None:
        """Load the values that `flush` has expired in the rows of a result, and without which it cannot be encoded."""

    async def prepare_commit(self) -> None:
        """Raise if the work must not be committed. The dependency of a session ends after this, and may commit."""

    async def commit(self) -> None:
        """A crash before this leaves nothing. After it, or if the answer is lost, the next delivery finds the claim."""

    async def roll_back(self) -> None: ...

    async def __aexit__(self, error_class: type[BaseException] | None, /, *_: object) -> None:
        """Roll back what is not committed, and give the connection back."""


class WorkSource(Protocol):
    """The database of a handler."""

    inbox: DbIdempotencyStore
    django_alias: str | None
    failures_to: str | None
    """The queue that gets a notice of each final failure of a message."""

    def check_function(self, function: OnceFunction) -> None:
        """Refuse a function that cannot write in the transactions of this database."""

    def outbox(self) -> Outbox | None:
        """Return the outbox in the database of the inbox, if there is one."""

    def new_work(self, function: OnceFunction, stages: Stages) -> Work:
        """Return the transaction of a run, not yet begun."""
        ...


def mark_behind_pooler(connection: Connection, mark: ClaimMark) -> None:
    """Let the watch find the transaction among the sessions of a pooler. The claim of a key does that by itself."""
    if mark.client and connection.dialect.name == "postgresql":
        connection.execute(text(f"SELECT {MARK_TRANSACTION}"), {"watch": mark.watch, "client": mark.client})


def check_inbox(inbox: object) -> None:
    """Refuse another store, and one whose own `claim_within` would be passed over."""
    name = type(inbox).__name__
    if not implements(inbox, _ClaimsMessages):
        raise ConfigurationError(f"inbox={name} cannot claim in a transaction; pass a DbIdempotencyStore")
    for method in ("claim_within", "claim_within_sync"):
        if isinstance(inbox, DbIdempotencyStore) and getattr(type(inbox), method) is not getattr(
            DbIdempotencyStore, method
        ):
            raise ConfigurationError(
                f"inbox={name} replaces {method}, which once() does not call; remove that method. To change the key "
                "of a claim, pass key="
            )


class _ClaimsMessages(Protocol):
    def purges_due_after(self, claims: int, /) -> int: ...
