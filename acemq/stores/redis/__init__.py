"""Stores in Redis. Importing them needs the extra `redis`."""

from acemq._util import released
from acemq.stores.redis.idempotency import RedisIdempotencyStore as RedisIdempotencyStore
from acemq.stores.redis.payloads import RedisPayloadStore as RedisPayloadStore

__getattr__ = released.getattr_for(__name__, "RedisJobStore")
