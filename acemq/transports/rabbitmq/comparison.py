"""Compares one exchange, queue or binding with what the broker has, and creates it if it is missing."""

import asyncio
from collections.abc import Iterator, Sequence
from functools import partial
from typing import NamedTuple, cast

from msgspec.structs import replace

from acemq.core.headers import HeaderValue
from acemq.core.topology import (
    NOT_COMPARED,
    Declaration,
    Finding,
    Plan,
    classic_retry_queue,
    may_be_quorum,
    problem_text,
)
from acemq.core.topology.objects import Queue, queue_call
from acemq.core.transport import QueueUnavailable, TransportError
from acemq.errors import DriftError, TopologyError

from . import capabilities, methods
from .broker_calls import BrokerCalls
from .broker_errors import ACCESS_REFUSED, INTERNAL_ERROR, NOT_FOUND, PRECONDITION_FAILED, drift_of, explain_denial
from .capabilities import NO_LONGER_MADE

_MAY_LOSE_MESSAGES = "messages that come due while RabbitMQ restarts may be lost"

BINDING_DECLARED_AGAIN = "AMQP cannot list bindings; it was declared again"
BINDING_NOT_CHECKED = "AMQP cannot list bindings; not checked"
_UNAVAILABLE = f"{NOT_COMPARED}: its node is down"
BOUND_LATER = "its queue is unavailable; it is declared when that node is back"
_DELIVERY_LIMIT = "x-delivery-limit"

_STARTING_PAUSES = (0.1, 0.2, 0.4, 0.8, 1.6)
"""Seconds between the tries to declare a queue that is starting."""

MAX_DIFFERENCES = 12


class CheckedObject(NamedTuple):
    declared: Declaration
    """The object as it exists on the broker, or as it is to be declared."""
    finding: Finding


async def check_object(broker: BrokerCalls, declared: Declaration) -> CheckedObject:
    if capabilities.dead_letters_at_least_once(broker.version):
        classic = None
    else:
        classic = classic_retry_queue(declared)
    if classic is None:
        checked = await _check_exact(broker, declared)
        if declared.kind != "queue" or checked.finding.verdict != "drift":
            return checked
        call = await fitting_call(broker, checked.declared, checked.finding)
        return CheckedObject(checked.declared, replace(checked.finding, fitting_call=call))
    there = await _check_exact(broker, classic)
    note = f"RabbitMQ {broker.version[0]}.{broker.version[1]} has no safer retry queue, and {_MAY_LOSE_MESSAGES}"
    return CheckedObject(there.declared, replace(there.finding, note=note))


async def _check_exact(broker: BrokerCalls, declared: Declaration) -> CheckedObject:
    """Check whether an object exists and is as declared.

    Passive first: that needs no permission to declare, and creates nothing. To compare it, AMQP has no other way than
    to declare it again.
    """
    kind = declared.kind
    name = declared.name
    try:
        await broker.check(kind, name)
    except QueueUnavailable:
        return CheckedObject(declared, Finding(verdict="present", kind=kind, name=name, note=_UNAVAILABLE))
    except TransportError as error:
        match error.code:
            case 404:
                return CheckedObject(declared, Finding(verdict="missing", kind=kind, name=name))
            case 405:
                drift = Finding(verdict="drift", kind=kind, name=name, argument="exclusive", wanted=False, found=True)
                return CheckedObject(declared, drift)
            case _:
                raise explain_denial(error, f"{kind} {name!r}") from None
    if not broker.compares_topology:
        return CheckedObject(declared, Finding(verdict="present", kind=kind, name=name, note=NOT_COMPARED))
    return await _compare(broker, declared)


async def _compare(broker: BrokerCalls, declared: Declaration) -> CheckedObject:
    kind = declared.kind
    name = declared.name
    try:
        await broker.call(partial(methods.declare, declared=declared))
    except QueueUnavailable:
        return CheckedObject(declared, Finding(verdict="present", kind=kind, name=name, note=_UNAVAILABLE))
    except TransportError as error:
        match error.code:
            case 406:
                drift = drift_of(declared, str(error))
                if _is_unnamed_limit(declared, drift):
                    limited = {**declared.arguments, _DELIVERY_LIMIT: cast("int", drift.found)}
                    return await _compare(broker, replace(declared, arguments=limited))
                if declared.type != "classic" or drift.argument != "x-queue-type":
                    return CheckedObject(declared, drift)
                if drift.found == "quorum" and may_be_quorum(name):
                    return await _compare(broker, replace(declared, type="quorum"))
                # Another library or an older version declared it without a type, so it has the default of its virtual
                # host.
                found = await _compare(broker, replace(declared, type=""))
                if found.finding.verdict != "present":
                    return found
                note = f"a {drift.found} queue, by the default of its virtual host"
                return CheckedObject(replace(declared, type=str(drift.found)), replace(found.finding, note=note))
            case 403:
                note = f"{NOT_COMPARED}: no right to declare it"
                return CheckedObject(declared, Finding(verdict="present", kind=kind, name=name, note=note))
            case 404:  # it was deleted between the two calls
                return CheckedObject(declared, Finding(verdict="missing", kind=kind, name=name))
            case _:
                raise
    return CheckedObject(declared, Finding(verdict="present", kind=kind, name=name))


def _is_unnamed_limit(declared: Declaration, drift: Finding) -> bool:
    """Whether a dead-letter or parked queue differs in a delivery limit that the program leaves open."""
    is_limit = drift.argument == _DELIVERY_LIMIT and isinstance(drift.found, int)
    return is_limit and may_be_quorum(declared.name) and _DELIVERY_LIMIT not in declared.arguments


async def _declare(broker: BrokerCalls, declared: Declaration) -> None:
    """Declare an object. While a quorum queue that another client has declared starts, RabbitMQ 4 calls it missing."""
    pauses = _STARTING_PAUSES if declared.kind == "queue" else ()
    for pause in pauses:
        try:
            await broker.call(partial(methods.declare, declared=declared))
        except TransportError as error:
            if error.code != NOT_FOUND and not isinstance(error, QueueUnavailable):
                raise
            await asyncio.sleep(pause)
        else:
            return
    await broker.call(partial(methods.declare, declared=declared))


async def create_object(broker: BrokerCalls, seen: CheckedObject) -> CheckedObject:
    declared, finding = seen
    if finding.verdict == "present" and declared.kind != "binding":
        return seen
    try:
        await _declare(broker, declared)
    except QueueUnavailable:
        note = BOUND_LATER if declared.kind == "binding" else _UNAVAILABLE
        return CheckedObject(
            declared, Finding(verdict="present", kind=declared.kind, name=name_of(declared), note=note)
        )
    except TransportError as error:
        if error.code == PRECONDITION_FAILED:
            # Another process has just created it, or it cannot be created like this.
            other = await _compare(broker, declared)
            if other.finding.verdict == "present":
                return other
            drift = other.finding
            if drift.argument:
                raise DriftError(Plan((drift,)), problem_text(drift)) from None
            raise TopologyError(f"{declared}: {error}") from None
        if error.code == NOT_FOUND:
            raise TopologyError(f"{declared}: {error}") from None
        if closes_connection(error, declared):
            raise TopologyError(f"{declared}: {error}".rstrip("."), advice=NO_LONGER_MADE) from None
        if error.code == ACCESS_REFUSED:
            substitute = await or_substitute(broker, seen)
            if substitute is not seen:
                return substitute
        raise explain_denial(error, f"{declared.kind} {declared.name!r}") from None
    if finding.verdict == "missing":
        return CheckedObject(
            declared, Finding(verdict="created", kind=declared.kind, name=name_of(declared), note=finding.note)
        )
    return CheckedObject(
        declared, Finding(verdict="present", kind=declared.kind, name=name_of(declared), note=BINDING_DECLARED_AGAIN)
    )


async def or_substitute(broker: BrokerCalls, seen: CheckedObject) -> CheckedObject:
    """Return the classic retry queue if the wanted one is missing and an older version has created that instead."""
    classic = classic_retry_queue(seen.declared) if seen.finding.verdict == "missing" else None
    if classic is None:
        return seen
    there = await _check_exact(broker, classic)
    if there.finding.verdict != "present":
        return seen
    note = f"{seen.declared.name} is missing, and {_MAY_LOSE_MESSAGES}"
    return CheckedObject(there.declared, replace(there.finding, note=note))


async def with_substitute(broker: BrokerCalls, seen: CheckedObject) -> CheckedObject:
    """Add a note on the queue that is used until the missing one is created."""
    there = await or_substitute(broker, seen)
    if there is seen:
        return seen
    note = f"until it is created, {there.declared.name} is used, and {_MAY_LOSE_MESSAGES}"
    return CheckedObject(seen.declared, replace(seen.finding, note=note))


def check_bindings(
    declarations: Sequence[Declaration], findings: Sequence[Finding]
) -> Iterator[tuple[Declaration, Finding]]:
    missing = {(finding.kind, finding.name) for finding in findings if finding.verdict == "missing"}
    for declared in declarations:
        if declared.kind == "binding":
            if missing.isdisjoint({("queue", declared.name), ("exchange", declared.exchange)}):
                yield (
                    declared,
                    Finding(verdict="present", kind="binding", name=name_of(declared), note=BINDING_NOT_CHECKED),
                )
            else:
                yield declared, Finding(verdict="missing", kind="binding", name=name_of(declared))


def name_of(declared: Declaration) -> str:
    if declared.kind != "binding":
        return declared.name
    return f"{declared.name} <- {declared.exchange} on {declared.routing_key!r}"


def closes_connection(error: TransportError, declared: Declaration) -> bool:
    """RabbitMQ 4.3 closes the connection instead of creating such a queue, unless its configuration permits them."""
    return error.code == INTERNAL_ERROR and declared.kind == "queue" and not (declared.durable or declared.exclusive)


# The description that fits an existing queue, for the advice of a `DriftError`


async def fitting_call(broker: BrokerCalls, declared: Declaration, drift: Finding) -> str:
    """Return the call that the broker accepts, or "". It names one difference at a time, so each is asked for."""
    for _ in range(MAX_DIFFERENCES):
        adopted = _adopting(declared, drift)
        if adopted == declared:
            break
        declared = adopted
        try:
            await broker.call(partial(methods.declare, declared=declared))
        except TransportError as error:
            if error.code != PRECONDITION_FAILED:
                break
            drift = drift_of(declared, str(error))
        else:
            return "" if declared.type == "stream" else queue_call(_as_queue(declared))
    return ""


def _adopting(declared: Declaration, drift: Finding) -> Declaration:
    name = drift.argument or ""
    if name in ("durable", "auto_delete"):
        return replace(declared, **{name: drift.found})
    if not name.startswith("x-"):
        return declared
    arguments = {**declared.arguments, name: cast("HeaderValue", drift.found)}
    if name == "x-queue-type":
        # A queue that was declared without a type may refuse a declaration that calls it classic.
        declared = replace(declared, type="" if drift.found == declared.type else str(drift.found))
    if drift.found is None or (name, drift.found) == ("x-queue-type", "classic"):
        del arguments[name]
    if "x-dead-letter-exchange" not in arguments:  # The broker refuses the key without the exchange.
        arguments.pop("x-dead-letter-routing-key", None)
    return replace(declared, arguments=arguments)


def _as_queue(declared: Declaration) -> Queue:
    plain = Queue(declared.name, "quorum" if declared.type == "quorum" else "classic", declared.durable)
    plain = replace(plain, exclusive=declared.exclusive, auto_delete=declared.auto_delete)
    with_dead_letters = replace(plain, dead_letter=True)
    queue = with_dead_letters if with_dead_letters.arguments().items() <= declared.arguments.items() else plain
    native = {name: value for name, value in declared.arguments.items() if name not in queue.arguments()}
    return replace(queue, native={"rabbitmq": native}) if native else queue
