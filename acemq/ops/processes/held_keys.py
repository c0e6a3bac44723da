"""The held keys of ordered queues: as running processes report them, and from the table where none does."""

import asyncio
from contextlib import suppress
from datetime import timedelta

import msgspec
from msgspec.structs import replace

from acemq.control.messages import HeldKeyStatus
from acemq.control.status import held_key_status
from acemq.ops.base.sources import reason_of
from acemq.ops.base.wording import counted, quoted
from acemq.ops.processes.control import Processes
from acemq.patterns.ordered.failures import is_error_of_age
from acemq.patterns.ordered.partition import HeldKey
from acemq.stores.held import StoredKey
lazy from acemq.app.program import Program
lazy from acemq.stores.sql.held import DbHeldStore

ONLY_BY_FORCE = "it runs only by force, so check that the work is not done"


class HeldKeys(msgspec.Struct, frozen=True):
    keys: tuple[HeldKeyStatus, ...] = ()
    gap: str | None = None
    """Why some may be missing."""
    unknown: frozenset[str] = frozenset()
    """The ordered queues with held keys that neither the `App` nor a running process has, as after a rename."""


def held_store_of(program: Program | None) -> DbHeldStore | None:
    """Return the store of an `App` with ordered queues and a database. Its table need not exist."""
    if program is None or program.database is None or not program.ordered_names:
        return None
    return program.database.held


async def find_held_store(program: Program | None, within: timedelta) -> DbHeldStore | None:
    """Return the store if the `App` has `hold_keys`, or if another build has left its table, as after a rollback."""
    store = held_store_of(program)
    if program is None or store is None:
        return None
    if store in program.inboxes:
        return store
    with suppress(Exception):  # Without the option, an operator needs no access to the database.
        async with asyncio.timeout(within.total_seconds()):
            if await store.exists():
                return store
    return None


async def read_held_keys(program: Program | None, processes: Processes, within: timedelta) -> HeldKeys:
    """The broker looks empty while a key is held, so the table is read for the partitions that have no owner.

    It is also read for the errors of encrypted messages, which a process does not send through the broker.
    """
    keys = processes.held_keys
    if program is None:
        return HeldKeys(tuple(keys))
    served = {(each.name, each.partition) for each in processes.partitions if each.process is not None}
    whole = {name for name, _ in served} - {each.name for each in processes.partitions if each.process is None}
    if (store := await find_held_store(program, within)) is None:
        return HeldKeys(tuple(keys))
    try:
        async with asyncio.timeout(within.total_seconds()):
            names = await store.names()
            for name in sorted((names - whole) | {each.name for each in keys if each.key is None}):
                stored = [_status(each) for each in await store.keys(name)]
                keys = [*_with_errors(keys, stored), *(each for each in stored if (name, each.partition) not in served)]
    except Exception as error:  # The store raises the errors of its driver.
        if program.ordered_names <= whole:  # The processes have told all about this program.
            return HeldKeys(tuple(keys))
        return HeldKeys(tuple(keys), f"the held keys could not be read: {reason_of(error, within.total_seconds())}")
    known = program.ordered_names | {each.name for each in processes.partitions}
    return HeldKeys(tuple(keys), unknown=frozenset(names - known))


def _with_errors(keys: list[HeldKeyStatus], stored: list[HeldKeyStatus]) -> list[HeldKeyStatus]:
    errors = {(each.name, each.message_id): each.error for each in stored if each.key is None and each.error}
    return [replace(each, error=errors.get((each.name, each.message_id), each.error)) for each in keys]


def _status(stored: StoredKey) -> HeldKeyStatus:
    row = stored.first
    held = HeldKey(
        row.partition, row.message_id, row.key, row.error, row.attempts, row.held_at, messages=stored.messages
    )
    return held_key_status(row.name, replace(held, raised_in=row.raised_in, needs_force=is_error_of_age(row.error)))


def summary(held: HeldKeyStatus) -> str:
    key = "an unnamed key" if held.key is None else f"key {quoted(held.key)}"
    cause = f"at message {quoted(held.message_id)}: {quoted(held.error)}" if held.error else "which is catching up"
    if held.needs_force:
        cause += f"; {ONLY_BY_FORCE}"
    return f"{key} with {counted(held.messages, 'message')}, {cause}"
