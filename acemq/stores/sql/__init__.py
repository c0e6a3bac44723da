"""Stores in PostgreSQL, MySQL, MariaDB and SQLite, on SQLAlchemy."""

from acemq.stores.sql.claims.store import DbIdempotencyStore as DbIdempotencyStore
from acemq.stores.sql.offsets import DbOffsetStore as DbOffsetStore
from acemq.stores.sql.outbox import DbOutboxStore as DbOutboxStore
from acemq.stores.sql.savepoints import with_savepoints as with_savepoints
from acemq.stores.sql.schemas import DbSchemaRegistry as DbSchemaRegistry
