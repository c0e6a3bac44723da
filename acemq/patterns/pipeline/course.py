"""How a routing slip of either form moves through a pipeline. No I/O.

See fixtures/wire/CONTRACT.md sections 3, 4 and 13.
"""

from collections.abc import Container, Iterable, Mapping, Sequence
from enum import StrEnum
from typing import Any

import msgspec

from acemq.core import headers as h
from acemq.core.claims.keys import KeyForms, LegacyForm, LegacyKey, claim_key
from acemq.core.envelope import Envelope, new_id
from acemq.core.headers import HeaderValue
from acemq.core.message import Message
from acemq.core.routes import (
    Itinerary,
    ItineraryStop,
    Route,
    RoutingSlip,
    Slip,
    address_of,
    addresses_of,
    in_next_lap,
    name_of_visit,
)
from acemq.core.topology import MAX_NAME_BYTES, Topology
from acemq.errors import RouteError

_MAX_STOPS = 1_000
"""Longest run, as a routing slip may name the same step again and again."""


class SlipForm(StrEnum):
    """Form in which a pipeline writes routing slips. It reads both."""

    DECLARED = "declared"
    ITINERARY = "itinerary"


class Arrival(msgspec.Struct, frozen=True):
    """A run at one of its steps."""

    slip: Slip
    """Its current stop is that step."""
    envelope: Envelope


class Course(msgspec.Struct, frozen=True):
    """The names of a pipeline and of the steps that this process knows. Other processes may know more."""

    pipeline: str
    steps: tuple[str, ...]

    def queue_of(self, step: str) -> str:
        return f"{self.pipeline}.{step}"

    def topology(self) -> Topology:
        whole = Topology().exchange(self.pipeline)
        for step in self.steps:
            queue = self.queue_of(step)
            whole = whole.queue(queue).bind(queue, self.pipeline, step)
        return whole

    def start(self, route: Sequence[str], form: SlipForm) -> Slip:
        declared = RoutingSlip.start_of(*route)
        if form is SlipForm.DECLARED:
            return declared
        return Itinerary(tuple(ItineraryStop("", self.queue_of(step), step) for step in route))

    def arrival(self, message: Message[Any], step: str) -> Arrival:
        """Return where a message of this step's queue stands. The queue decides, as a replay may have moved it.

        A message without a slip is on the full route. Raises `RouteError` if its slip lacks the step, or is too long.
        """
        slip = Route.of(message)
        envelope = message.envelope
        if slip is None:
            return Arrival(RoutingSlip(self.steps, self.steps.index(step), new_id()), envelope)
        route = self._stops_on(slip)
        position = slip.position
        if not self._is_at(step, slip, route):
            if step not in route:
                raise RouteError(
                    f"the message is in the queue of step {step!r}, which is not on its routing slip; "
                    "replay it into the queue of a step that is, or start a new run with send()"
                )
            slip = slip.advance_to(route.index(step))
        _check_length(slip)
        return Arrival(slip, in_next_lap(envelope) if slip.position < position else envelope)

    def claim_key(self, message: Message[Any], step: str, identity: str) -> KeyForms:
        """Return the idempotency key of one stop of one run. `identity`: the id of the message, or the user's key."""
        arrival = self.arrival(message, step)
        queue = self.queue_of(step)
        if visit := name_of_visit(self._stops_on(arrival.slip), arrival.slip.position, arrival.envelope.carried):
            return claim_key(queue + visit, identity), None
        return claim_key(queue, identity), LegacyKey(LegacyForm.STEP, claim_key(step, identity))

    def run_key(self, message: Message[Any], step: str, own_steps: Container[str]) -> str | None:
        """Return a key by run and position, if another library may have given the message a new id on its way.

        Such a hop has a causation. An itinerary has no id for its run, and a slip that names queues may be reused.
        """
        slip = Route.of(message)
        if not (isinstance(slip, RoutingSlip) and slip.run_id and slip.current == step):
            return None
        headers = message.wire_headers
        if h.CAUSATION not in headers or all(each in own_steps for each in slip.steps[: slip.position]):
            return None
        return claim_key(f"{self.queue_of(step)}#{h.count(headers, h.ROUTE_LAP)}.{slip.position} of run", slip.run_id)

    def resumed(self, wire_headers: Mapping[str, HeaderValue]) -> Slip:
        """Return the slip of a message that is to continue. Raises `RouteError` if it is at no step known here."""
        slip = Route.from_headers(wire_headers)
        if slip is None:
            raise RouteError(f"the message has no routing slip; start a new run of {self.pipeline!r} with send()")
        if self.current_step(slip) is None:
            raise RouteError(
                f"the message is at {address_of(slip).label!r}, which is not a step of {self.pipeline!r}: "
                f"{', '.join(self.steps)}"
            )
        return slip

    def current_step(self, slip: Slip) -> str | None:
        """Return the step of the current stop. `None`: it is none that is known here."""
        stop = address_of(slip)
        return self._step_at(stop.exchange, stop.routing_key, is_name=isinstance(slip, RoutingSlip))

    def queues_at(self, addresses: Iterable[ItineraryStop]) -> list[str]:
        """Return the queues that the addresses lead to. The bindings of another exchange are not known."""
        known = (each for each in addresses if each.exchange in ("", self.pipeline))
        return [self.queue_of(each.routing_key) if each.exchange else each.routing_key for each in known]

    def destinations(self, slip: Slip, *, interop: bool) -> Sequence[tuple[str, ItineraryStop]]:
        """Return where the current stop may be, in the order in which to try: queue or exchange, and its address.

        A name that is not known here is a step of another service or version. Failing that, it is a queue elsewhere.
        """
        stop = address_of(slip)
        as_written = (stop.exchange or stop.routing_key, stop)
        if isinstance(slip, Itinerary):
            return (as_written,)
        known = self.current_step(slip)
        step = known or stop.name
        queue = self.queue_of(step)
        within = (queue, ItineraryStop(self.pipeline, step) if interop else ItineraryStop("", queue))
        if known or len(queue.encode()) > MAX_NAME_BYTES:
            return (within,)
        return (within, as_written)

    def _is_at(self, step: str, slip: Slip, route: Sequence[object]) -> bool:
        if slip.is_finished:
            return False
        # Only the broker knows where another exchange leads. Unless the slip names the step, it is taken to lead here.
        is_unknown = address_of(slip).exchange not in ("", self.pipeline)
        return route[slip.position] == step or (is_unknown and step not in route)

    def _stops_on(self, slip: Slip) -> list[object]:
        """Return all stops: the name of each known step, and the address of any other."""
        is_name = isinstance(slip, RoutingSlip)
        return [self._step_at(*address, is_name=is_name) or address for address in addresses_of(slip)]

    def _step_at(self, exchange: str, key: str, *, is_name: bool) -> str | None:
        if key in self.steps and (is_name or exchange == self.pipeline):
            return key
        step = key.removeprefix(self.queue_of(""))
        return step if not exchange and step != key and step in self.steps else None


def _check_length(slip: Slip) -> None:
    stops = slip.position + (len(slip.steps) if isinstance(slip, Itinerary) else 1)
    if stops > _MAX_STOPS:
        raise RouteError(f"a run ends after {_MAX_STOPS:,} stops, and its routing slip leads further; start a new run")
