"""The job store in Redis. `lua/layout.lua` lists its keys, and `lua/storage.lua` explains how a step stays atomic."""

from acemq.jobs.stores.redis.store import RedisJobStore as RedisJobStore
