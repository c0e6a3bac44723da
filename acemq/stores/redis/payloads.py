"""Payloads of claim checks in Redis."""

from __future__ import annotations

from datetime import timedelta
from typing import Unpack

from acemq.codec.claim_check import PAYLOAD_KEY
from acemq.envelope import new_id
from acemq.stores.redis.key_store import RedisKeyOptions, RedisKeyStore, check_milliseconds


class RedisPayloadStore(RedisKeyStore):
    """Keeps payloads in Redis.

    A key in a message cannot refer to data outside the store's prefix.
    """

    def __init__(self, url: str, *, retention: timedelta | None = None, **options: Unpack[RedisKeyOptions]) -> None:
        """`retention`: Redis deletes a payload this long after it was stored. Default: payloads stay until `delete`."""
        super().__init__(url, "payload", options)
        self._expiry = () if retention is None else ("PX", check_milliseconds("retention", retention))

    async def put(self, payload: bytes) -> str:
        key = new_id()
        name = self._name_of(key)
        await self._client().call("SET", name, bytes(payload), *self._expiry, key=name)
        return key

    async def get(self, key: str) -> bytes:
        name = self._name_of(key)
        payload: bytes | None = await self._client().call("GET", name, key=name)
        if payload is None:
            raise KeyError(key)
        return payload

    async def delete(self, key: str) -> None:
        name = self._name_of(key)
        await self._client().call("UNLINK", name, key=name)

    def _name_of(self, key: str) -> str:
        if not PAYLOAD_KEY.fullmatch(key):
            raise KeyError(key)
        return self._prefix + key
