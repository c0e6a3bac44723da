"""An outbox in a SQL table. `store.py` implements the port, with the statements of the other modules."""

from acemq.stores.sql.outbox.store import DbOutboxStore

__all__ = ["DbOutboxStore"]
