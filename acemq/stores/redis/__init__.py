"""Stores in Redis. Importing them needs the extra `redis`."""

from typing import TYPE_CHECKING

from acemq._util import released
from acemq.stores.redis.idempotency import RedisIdempotencyStore as RedisIdempotencyStore
from acemq.stores.redis.payloads import RedisPayloadStore as RedisPayloadStore

if TYPE_CHECKING:
    from acemq.jobs.stores.redis import RedisJobStore as RedisJobStore
else:
    __getattr__ = released.getattr_for(__name__, "RedisJobStore")
