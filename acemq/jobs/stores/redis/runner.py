"""Runs the steps of the script, and translates its refusals and the errors of Redis."""

import logging
from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import partial
from typing import Any

import msgspec

from acemq._drivers.redis import CommandRefused, LuaScript, RedisAddress, RedisFacts
from acemq.core.clock import SYSTEM, Clock
from acemq.core.transport import AccessDenied, Blocked, ServerTooOld, TransportError
from acemq.errors import (
    AcemqError,
    ConfigurationError,
    ScheduleBusyError,
    SchemaMissingError,
    StaleRevisionError,
    StoreFullError,
    StoreUnavailableError,
    UnknownQueueError,
    UnknownScheduleError,
)
from acemq.jobs.stores.deaths import Death, Deaths
from acemq.jobs.stores.order import unknown_dependency
from acemq.jobs.stores.redis.notifications import RedisJobNotifications
from acemq.jobs.stores.redis.rows import for_lua, to_microseconds
from acemq.jobs.stores.rules import built_in_refusal
from acemq.jobs.values import DeadReason, FencedId
from acemq.stores.redis.key_store import RedisKeyOptions, RedisKeyStore

log = logging.getLogger("acemq")

_SHARED_FILES = (
    "prelude", "storage", "layout", "keys", "jobs", "order", "audit", "breakers", "rates", "enqueueing",
    "groups", "running", "settling",
)  # fmt: skip
"""A file can use what those before it export."""
_PARTS = (
    ("limits", "walks", "rounds", "choosing", "fetching"),
    ("reading", "signals", "controls", "recovery", "schedules", "retention"),
)
"""A part sees the shared files, but no other part. A call skips the parts after the one with its step."""


def _join(*names: str) -> str:
    return LuaScript.read("acemq.jobs.stores.redis", *(f"lua/{name}.lua" for name in names)).source.decode()


_parts = (f"if not steps[ARGV[3]] then\n{_join(*names)}end\n" for names in _PARTS)
SCRIPT = LuaScript("".join((_join(*_SHARED_FILES), *_parts, _join("main"))))


def _missing(prefix: str) -> SchemaMissingError:
    return SchemaMissingError(
        f"Redis has no job store under {prefix}; the first program that opens it creates it, without acemq jobs schema"
    )


def _newer(found: int, known: int) -> SchemaMissingError:
    return SchemaMissingError(f"the job store has layout {found}, and this acemq knows only {known}; upgrade acemq")


def _stale(what: str, seen: int, found: int | None = None) -> StaleRevisionError:
    return StaleRevisionError(what, seen=seen, found=found)


_REFUSALS: dict[str, Callable[..., AcemqError]] = {
    "built_in": built_in_refusal,
    "full": StoreFullError,
    "missing": _missing,
    "newer": _newer,
    "schedule_busy": ScheduleBusyError,
    "stale": _stale,
    "unknown_dependency": unknown_dependency,
    "unknown_queue": UnknownQueueError,
    "unknown_schedule": UnknownScheduleError,
}


class StepReply(msgspec.Struct):
    result: msgspec.Raw = msgspec.Raw(msgspec.msgpack.encode(None))
    woken: tuple[str, ...] = ()
    deaths: tuple[tuple[str, int, str, str, int, DeadReason, str], ...] = ()
    """The fields of each `Death`."""
    created_at: tuple[str, ...] = ()
    """Tells this store from an earlier one under the same prefix."""
    refusal: tuple[str, dict[str, Any]] | None = None


_decode_reply = msgspec.msgpack.Decoder(StepReply).decode


class RedisJobRunner(RedisKeyStore):
    def __init__(self, url: str | RedisAddress, clock: Clock | None, options: RedisKeyOptions, deaths: Deaths) -> None:
        super().__init__(url, "jobs", options, has_expiring_data=False)
        self._make_client = partial(self._make_client, check=self._check_eviction)
        self._prefix = f"{{{self._prefix.removesuffix(':')}}}:"
        # While a slot moves, a cluster runs a script only on a node with all its keys. One key never exists, so no step
        # sees half of the store.
        self._keys = (f"{self._prefix}store:layout", f"{self._prefix}absent")
        # All databases of a server share their channels.
        self._channel = f"{self._prefix}notify:{self._make_client().address.database}"
        self.address = f"{self._endpoint} (keys {self._prefix}*)"
        self._clock = clock
        self._created_at: tuple[str, ...] = ()
        self._is_closed = False
        self._deaths = deaths
        self.notifications = RedisJobNotifications(self._channel, clock or SYSTEM)

    async def open(self) -> RedisFacts:
        """Connect, and refuse a server that cannot keep jobs."""
        self._is_closed = False
        try:
            return await self._client().open()
        except ServerTooOld as error:
            raise ConfigurationError(str(error)) from error
        except TransportError as error:
            raise _unavailable(error) from error

    def _check_eviction(self, facts: RedisFacts) -> None:
        if facts.eviction.startswith("allkeys"):
            raise ConfigurationError(
                f"Redis at {self._endpoint} has maxmemory-policy {facts.eviction}, which would delete parts of jobs. "
                "Set it to noeviction or to a volatile policy"
            )

    async def close(self) -> None:
        self._is_closed = True
        await self.notifications.close()
        await self.disconnect()

    async def disconnect(self) -> None:
        """End the connections. The next step connects again."""
        await super().close()

    async def wait(self, queues: Sequence[str], timeout: timedelta, since: int | None) -> bool:
        self._check_open()
        return await self.notifications.wait(self._client(), queues, timeout, since)

    async def step(self, step: str, /, **arguments: object) -> Any:
        """Return the result of a step. An empty table of Lua is an empty list."""
        return await self.run(step, for_lua(arguments), Any)

    async def run(self, step: str, request: object, result: Any) -> Any:
        """Run a step whose request is converted already. `result` is the type of the result."""
        self._check_open()
        time = "" if self._clock is None else to_microseconds(self._clock.now())
        arguments = (self._prefix, self._channel, step, msgspec.msgpack.encode(request), time)
        try:
            reply = _decode_reply(await self._client().run(SCRIPT, self._keys, arguments))
        except (TransportError, ConfigurationError) as error:  # a server may come back with other settings
            raise _unavailable(error) from error
        if reply.refusal is not None:
            name, details = reply.refusal
            raise _REFUSALS[name](**details)
        if reply.created_at != self._created_at:
            self._note_creation(reply.created_at)
        self.notifications.changes.notify(reply.woken)
        for id, fence, task, queue, attempt, reason, text in reply.deaths:
            self._deaths.announce([Death(FencedId(id, fence), task, queue, attempt, reason, text)])
        return msgspec.msgpack.decode(reply.result, type=result)

    def _check_open(self) -> None:
        if self._is_closed:
            raise StoreUnavailableError("the job store is closed; open it again", transient=False)

    def _note_creation(self, created_at: tuple[str, ...]) -> None:
        if self._created_at:
            log.error(
                "Redis at %s has lost the job store, by FLUSHALL or a restart without its data. The store begins "
                "empty: enqueue the lost jobs again, and set pauses, caps, and saved or edited schedules again",
                self._endpoint,
            )
        self._created_at = created_at


def _unavailable(error: AcemqError) -> StoreUnavailableError:
    """A step that the server has refused has changed nothing, and an immediate repetition would not help."""
    return StoreUnavailableError(str(error), transient=not isinstance(error, AccessDenied | Blocked | CommandRefused))
