"""Idempotency claims in the memory of one process."""

from collections import OrderedDict
from datetime import timedelta

import msgspec

from acemq._util.checks import check_range
from acemq.core.claims.claim_fingerprints import is_conflict
from acemq.core.clock import Clock, check_duration
from acemq.errors import IdempotencyConflictError
from acemq.stores import IdempotencyClaim, check_claim_key
from acemq.stores.memory.clock import DEFAULT_CLOCK


class _ClaimEntry(msgspec.Struct):
    token: int
    expires_at: float
    fingerprint: bytes | None
    is_confirmed: bool = False


class MemoryIdempotencyStore:
    """Idempotency claims of one process. It finds only duplicates that this process has seen since its start."""

    def __init__(self, most: int = 100_000, *, clock: Clock = DEFAULT_CLOCK) -> None:
        """`most`: number of remembered keys. Above it the key that was confirmed first is forgotten; active claims
        stay."""
        check_range("most", most, 1)
        self._max_keys = most
        self._clock = clock
        self._token = 0
        self._active: dict[str, _ClaimEntry] = {}
        self._confirmed: OrderedDict[str, _ClaimEntry] = OrderedDict()

    async def claim(self, key: str, /, *, lease: timedelta, fingerprint: bytes | None = None) -> IdempotencyClaim:
        key = check_claim_key(key)
        now = self._clock.monotonic()
        lease = check_duration("lease", lease)
        known = self._active.get(key) or self._confirmed.get(key)
        if known is not None and known.expires_at > now:
            if is_conflict(fingerprint, known.fingerprint, is_confirmed=known.is_confirmed):
                raise IdempotencyConflictError(key)
            return IdempotencyClaim("duplicate" if known.is_confirmed else "in_progress")
        self._confirmed.pop(key, None)
        self._token += 1
        self._active[key] = _ClaimEntry(self._token, now + lease.total_seconds(), fingerprint)
        self._evict(now)
        return IdempotencyClaim("claimed", self._token)

    async def renew(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        held = self._active_claim(key, token)
        if held is None:
            return False
        held.expires_at = self._clock.monotonic() + check_duration("lease", lease).total_seconds()
        return True

    async def confirm(self, key: str, token: int, /, *, retention: timedelta) -> bool:
        retention = check_duration("retention", retention)
        held = self._active_claim(key, token)
        if held is None:
            return False
        del self._active[check_claim_key(key)]
        held.is_confirmed = True
        held.expires_at = self._clock.monotonic() + retention.total_seconds()
        self._confirmed[check_claim_key(key)] = held
        return True

    async def release(self, key: str, token: int, /) -> bool:
        if self._active_claim(key, token) is None:
            return False
        del self._active[check_claim_key(key)]
        return True

    def _active_claim(self, key: str, token: int) -> _ClaimEntry | None:
        held = self._active.get(check_claim_key(key))
        return held if held is not None and held.token == token else None

    def _evict(self, now: float) -> None:
        if len(self._active) + len(self._confirmed) <= self._max_keys:
            return
        if self._confirmed:
            self._confirmed.popitem(last=False)
            return
        self._active = {key: held for key, held in self._active.items() if held.expires_at > now}
