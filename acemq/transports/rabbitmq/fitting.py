"""Finds the description that fits a queue with other arguments, for the advice of a `DriftError`."""

from functools import partial
from typing import cast

from msgspec.structs import replace

from acemq.core.headers import HeaderValue
from acemq.core.topology import Declaration, Finding
from acemq.core.topology.calls import queue_call
from acemq.core.topology.objects import Queue
from acemq.core.transport import TransportError

from . import methods
from .broker_calls import BrokerCalls
from .broker_errors import PRECONDITION_FAILED, drift_of

MAX_DIFFERENCES = 12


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
