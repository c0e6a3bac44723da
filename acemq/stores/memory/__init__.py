"""Stores in the memory of one process, for tests and for data that may be lost at a restart."""

from acemq.stores.memory.idempotency import MemoryIdempotencyStore as MemoryIdempotencyStore
from acemq.stores.memory.offsets import MemoryOffsetStore as MemoryOffsetStore
from acemq.stores.memory.outbox import MemoryOutboxStore as MemoryOutboxStore
from acemq.stores.memory.schemas import MemorySchemaRegistry as MemorySchemaRegistry
