"""The figures of the pending records of an outbox: their query, and how its row is read."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

from acemq.core.envelope import from_millis, to_millis
from acemq.stores.outbox import OutboxStatus
from acemq.stores.sql.outbox.due import DELAYED


def figures_of(pending: str) -> str:
    """Return the query. `pending` follows its `FROM`."""
    return (
        f"SELECT count(*), count(CASE WHEN attempts >= :ceiling THEN 1 END), "
        f"min(CASE WHEN attempts >= :ceiling OR created_at > :until THEN NULL "
        f"WHEN created_at >= {DELAYED} THEN created_at - {DELAYED} ELSE created_at END), "
        f"count(CASE WHEN attempts < :ceiling AND created_at > :until THEN 1 END) FROM {pending}"
    )


def figure_parameters(max_attempts: int) -> dict[str, int]:
    # Programs wrote the times, so their clock is compared; that of the database may differ.
    return {"ceiling": max_attempts, "until": DELAYED + to_millis(datetime.now(UTC))}


def read_status(row: Sequence[Any]) -> OutboxStatus:
    pending, retired, oldest, delayed = row[:4]
    return OutboxStatus(int(pending), int(retired), None if oldest is None else _age(oldest), int(delayed))


def _age(written_at: Any) -> timedelta:
    """Return the age; zero if another program has written a value that is not a time."""
    try:
        return max(datetime.now(UTC) - from_millis(int(written_at)), timedelta())
    except ValueError, OverflowError:
        return timedelta()
