"""Idempotency claims in Redis."""

from __future__ import annotations

from datetime import timedelta
from hashlib import sha256
from typing import Unpack

from acemq._redis import LuaScript
from acemq.errors import IdempotencyConflictError
from acemq.stores import IdempotencyClaim, check_claim_key
from acemq.stores.redis.key_store import RedisKeyOptions, RedisKeyStore, check_milliseconds

_SCRIPT = LuaScript.read("acemq.stores.redis", "idempotency.lua")


class RedisIdempotencyStore(RedisKeyStore):
    """Idempotency claims in Redis, by the clock of the server, which also deletes the expired ones."""

    def __init__(self, url: str, **options: Unpack[RedisKeyOptions]) -> None:
        super().__init__(url, "idempotency", options)

    async def claim(self, key: str, /, *, lease: timedelta, fingerprint: bytes | None = None) -> IdempotencyClaim:
        digest = b"" if fingerprint is None else sha256(fingerprint).digest()
        reply = await self._run("claim", key, check_milliseconds("lease", lease), digest)
        if isinstance(reply, int):
            return IdempotencyClaim("claimed", reply)
        if reply == b"conflict":
            raise IdempotencyConflictError(check_claim_key(key))
        return IdempotencyClaim("duplicate" if reply == b"confirmed" else "in_progress")

    async def renew(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        return await self._run("renew", key, check_milliseconds("lease", lease), token) == 1

    async def confirm(self, key: str, token: int, /, *, retention: timedelta) -> bool:
        return await self._run("confirm", key, check_milliseconds("retention", retention), token) == 1

    async def release(self, key: str, token: int, /) -> bool:
        return await self._run("release", key, 0, token) == 1

    async def _run(self, verb: str, key: str, milliseconds: int, argument: bytes | int) -> object:
        return await self._client().run(_SCRIPT, [self._prefix + check_claim_key(key)], [verb, milliseconds, argument])
