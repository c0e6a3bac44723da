"""What a job store says about itself."""

from __future__ import annotations

import msgspec


class JobStoreCapabilities(msgspec.Struct, frozen=True, kw_only=True):
    """What a job store can do."""

    durable: bool
    """Accepted jobs survive the death of every process."""
    shared: bool
    """Several processes may use the store at once."""
    transactional: bool
    """Jobs can be enqueued and finished in the caller's transaction."""
    push: bool
    """The store notifies workers in other processes without polling."""
    starts_at_fetch: bool = False
    """A fetch with a `StartPermit` may start its jobs. The store has `undo_starts`."""
    max_active: int | None = None
    """Most jobs that are pending, fetched or running. Beyond it, `insert` raises `StoreFullError`."""
    max_payload: int = 1_000_000
    """Most bytes of arguments and headers. Beyond it, `insert` raises `JobRefusedError`."""
