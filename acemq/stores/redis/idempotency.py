"""Idempotency claims in Redis."""

import os
from datetime import timedelta
from hashlib import sha256
from typing import Unpack

from acemq._drivers.redis import Argument, LuaScript, ReplyLost
from acemq.core.claims.claim_fingerprints import is_note
from acemq.errors import IdempotencyConflictError
from acemq.stores import IdempotencyClaim, check_claim_key
from acemq.stores.redis.key_store import RedisKeyOptions, RedisKeyStore, check_milliseconds

_SCRIPT = LuaScript.read("acemq.stores.redis", "idempotency.lua")
_REPEATED = 1
MAX_UNANSWERED_CLAIMS = 10_000
"""Further claims that get no reply last until their lease ends."""


class RedisIdempotencyStore(RedisKeyStore):
    """Idempotency claims in Redis, by the clock of the server, which also deletes the expired ones.

    A claim has the key `{prefix}:idempotency:{key}`. Redis deletes a confirmed claim after the retention, and any other
    claim an hour after its end. Because claims have a time to live, even the `volatile-*` policies would evict them.
    While the memory of Redis is full, new messages return to their queue, and running handlers can still confirm.

    A call whose reply is lost is repeated once, with the result of the first if that has run.
    """

    def __init__(self, url: str, **options: Unpack[RedisKeyOptions]) -> None:
        super().__init__(url, "idempotency", options)
        self._unanswered: dict[tuple[int, str], bytes] = {}
        """Ids of attempts whose token no caller has, by process and key. The next claim continues the attempt."""

    async def claim(self, key: str, /, *, lease: timedelta, fingerprint: bytes | None = None) -> IdempotencyClaim:
        digest = _stored_form(fingerprint)
        name = self._prefix + check_claim_key(key)
        milliseconds = check_milliseconds("lease", lease)
        attempt = self._unanswered.pop((os.getpid(), name), None) or os.urandom(8)
        try:
            reply = await self._run(name, ("claim", milliseconds, digest, attempt))
        except BaseException:
            if len(self._unanswered) >= MAX_UNANSWERED_CLAIMS:
                self._unanswered.popitem()
            self._unanswered[os.getpid(), name] = attempt
            raise
        if isinstance(reply, int):
            return IdempotencyClaim("claimed", reply)
        if reply == b"conflict":
            raise IdempotencyConflictError(check_claim_key(key))
        return IdempotencyClaim("duplicate" if reply == b"confirmed" else "in_progress")

    async def renew(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        return await self._change("renew", key, check_milliseconds("lease", lease), token)

    async def renew_apart(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        """Renew on a new connection. A thread of the consumer calls this while the event loop is blocked."""
        async with self:
            return await self.renew(key, token, lease=lease)

    async def confirm(self, key: str, token: int, /, *, retention: timedelta) -> bool:
        return await self._change("confirm", key, check_milliseconds("retention", retention), token)

    async def release(self, key: str, token: int, /) -> bool:
        return await self._change("release", key, 0, token)

    async def _change(self, verb: str, key: str, milliseconds: int, token: int) -> bool:
        return await self._run(self._prefix + check_claim_key(key), (verb, milliseconds, token)) == 1

    async def _run(self, name: str, arguments: tuple[Argument, ...]) -> object:
        try:
            return await self._client().run(_SCRIPT, [name], arguments)
        except ReplyLost:
            return await self._client().run(_SCRIPT, [name], (*arguments, _REPEATED))


def _stored_form(fingerprint: bytes | None) -> bytes:
    """A note stays as it is, because the script needs its kind."""
    if fingerprint is None:
        return b""
    return fingerprint if is_note(fingerprint) else sha256(fingerprint).digest()
