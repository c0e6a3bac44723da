"""Stores in Redis. Importing them needs the extra `redis`."""

from acemq.stores.redis.idempotency import RedisIdempotencyStore as RedisIdempotencyStore
from acemq.stores.redis.payloads import RedisPayloadStore as RedisPayloadStore
