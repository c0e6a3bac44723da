"""Routing slips: routes that travel with the message, in either of two forms.

See fixtures/wire/CONTRACT.md sections 3 and 4.

`RoutingSlip` has the names of steps, in reserved headers. `Itinerary` has addresses, in one JSON header.
"""

import json
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, cast

import msgspec
from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.clock import utc_timestamp
from acemq.core.envelope import Envelope, new_id
from acemq.core.headers import Headers, HeaderValue
from acemq.core.message import Message
from acemq.errors import ConfigurationError, RouteError


class RoutingSlip(msgspec.Struct, frozen=True):
    """A route with the names of all steps and the position of the current one."""

    steps: tuple[str, ...]
    position: int = 0
    run_id: str = ""

    @property
    def current(self) -> str | None:
        """Name of the current step. `None`: the route is finished."""
        return self.steps[self.position] if not self.is_finished else None

    @property
    def next(self) -> str | None:
        return self.steps[self.position + 1] if self.position + 1 < len(self.steps) else None

    @property
    def is_finished(self) -> bool:
        return self.position >= len(self.steps)

    @staticmethod
    def start_of(*steps: str) -> RoutingSlip:
        """Return a new run over these steps. Refuses an empty route, a blank name, and a name with a comma."""
        if not steps:
            raise ConfigurationError("a routing slip needs at least one step")
        for step in steps:
            if not isinstance(step, str) or not step.strip() or "," in step:  # pyright: ignore[reportUnnecessaryIsInstance]
                raise ConfigurationError(f"step {step!r} must be a name that is not blank and has no comma")
        return RoutingSlip(steps, 0, new_id())

    @staticmethod
    def of(message: Message[Any]) -> RoutingSlip | None:
        return RoutingSlip.from_headers(message.wire_headers)

    @staticmethod
    def from_headers(wire_headers: Mapping[str, HeaderValue]) -> RoutingSlip | None:
        """Read a slip. A position that cannot be read counts as the start, one past the end as finished."""
        names = tuple(name for part in (h.text(wire_headers.get(h.ROUTE)) or "").split(",") if (name := part.strip()))
        if not names:
            return None
        position = max(h.integer(wire_headers.get(h.ROUTE_POSITION)) or 0, 0)
        return RoutingSlip(names, position, h.text(wire_headers.get(h.ROUTE_ID)) or "")

    def advance(self) -> RoutingSlip:
        return replace(self, position=self.position + 1)

    def advance_to(self, position: int) -> RoutingSlip:
        """Go ahead or back. Steps that a message reaches again must tolerate that."""
        return replace(self, position=_check_position(position))

    def on(self, envelope: Envelope) -> Envelope:
        """Return the envelope with this slip, and without an old one of the other form."""
        return envelope.replace(
            route=",".join(self.steps),
            route_position=self.position,
            route_id=self.run_id,
            headers=_without_itinerary(envelope),
        )


class ItineraryStop(msgspec.Struct, frozen=True):
    """One address of an itinerary."""

    exchange: str = ""
    """Empty: the default exchange, whose routing key is the name of the queue."""
    routing_key: str = ""
    name: str = ""
    completed_at: str = ""
    """Time in UTC and whole seconds, such as `2026-02-03T04:05:06Z`."""

    @property
    def label(self) -> str:
        """Name of the stop. It is the default type of messages on their way there."""
        return self.name or (f"{self.exchange}/{self.routing_key}" if self.exchange else self.routing_key)


class Itinerary(msgspec.Struct, frozen=True):
    """A route with the addresses of the remaining stops, and the completed stops."""

    steps: tuple[ItineraryStop, ...] = ()
    done: tuple[ItineraryStop, ...] = ()

    @property
    def current(self) -> ItineraryStop | None:
        return self.steps[0] if self.steps else None

    @property
    def is_finished(self) -> bool:
        return not self.steps

    @property
    def position(self) -> int:
        """Number of the current stop among all, from 0."""
        return len(self.done)

    def then(self, exchange: str, routing_key: str, name: str = "") -> Itinerary:
        return replace(self, steps=(*self.steps, ItineraryStop(exchange, routing_key, name)))

    @staticmethod
    def of(message: Message[Any]) -> Itinerary | None:
        return Itinerary.from_headers(message.wire_headers)

    @staticmethod
    def from_headers(wire_headers: Mapping[str, HeaderValue]) -> Itinerary | None:
        """Read an itinerary. `None`: there is none. Raises `RouteError`, which is fatal, if it cannot be read."""
        value = wire_headers.get(h.ROUTING_SLIP)
        if value is None:
            return None
        if not isinstance(value, str | bytes):
            raise RouteError(f"{h.ROUTING_SLIP} is a {type(value).__name__}, not text")
        return Itinerary.parse(value)

    @staticmethod
    def parse(text: str | bytes) -> Itinerary:
        try:
            root: object = json.loads(text)
        except (ValueError, RecursionError) as error:
            raise RouteError(f"{h.ROUTING_SLIP} is not JSON: {error}") from None
        if not isinstance(root, dict):
            raise RouteError(f"{h.ROUTING_SLIP} is not a JSON object")
        return Itinerary(_parse_stops(root, "steps"), _parse_stops(root, "done"))  # pyright: ignore[reportUnknownArgumentType]

    def advance(self, *, now: datetime | None = None) -> Itinerary:
        """Complete the first stop at the time `now`. A finished itinerary stays as it is."""
        if not self.steps:
            return self
        stamped = replace(self.steps[0], completed_at=utc_timestamp(now or datetime.now(UTC)))
        return Itinerary(self.steps[1:], (*self.done, stamped))

    def advance_to(self, position: int) -> Itinerary:
        """Go ahead or back. Stops that are skipped are `done` without a time."""
        stops = (*self.done, *self.steps)
        ahead = tuple(replace(stop, completed_at="") for stop in stops[_check_position(position) :])
        return Itinerary(ahead, stops[:position])

    def __str__(self) -> str:
        """Return the value of the header: JSON without white space, and without an empty `done`."""
        document: dict[str, object] = {"steps": [_to_json(stop) for stop in self.steps]}
        if self.done:
            document["done"] = [_to_json(stop) for stop in self.done]
        return json.dumps(document, separators=(",", ":"), ensure_ascii=False)

    def on(self, envelope: Envelope) -> Envelope:
        """Return the envelope with this slip, and without an old one of the other form."""
        headers = h.ReadOnly({**envelope.headers, h.ROUTING_SLIP: str(self)})
        return envelope.replace(route=None, route_position=0, route_id=None, headers=headers)


type Slip = RoutingSlip | Itinerary


def _check_position(position: int) -> int:
    if position < 0:
        raise ConfigurationError(f"position={position} must be 0 or more")
    return position


def _parse_stops(root: dict[str, Any], key: str) -> tuple[ItineraryStop, ...]:
    found = root.get(key)
    if found is None:
        return ()
    if not isinstance(found, list):
        raise RouteError(f"{h.ROUTING_SLIP}: {key!r} is not an array")
    return tuple(_parse_stop(item) for item in found)  # pyright: ignore[reportUnknownVariableType]


def _parse_stop(item: Any) -> ItineraryStop:
    if not isinstance(item, dict):
        raise RouteError(f"{h.ROUTING_SLIP}: a step is not an object")
    fields = cast("dict[str, Any]", item)
    read = {
        key: value if isinstance(value, str) else json.dumps(value)
        for key, value in fields.items()
        if value is not None
    }
    return ItineraryStop(
        read.get("exchange", ""), read.get("routingKey", ""), read.get("name", ""), read.get("completedAt", "")
    )


def _to_json(stop: ItineraryStop) -> dict[str, str]:
    document = {"exchange": stop.exchange, "routingKey": stop.routing_key}
    if stop.name:
        document["name"] = stop.name
    if stop.completed_at:
        document["completedAt"] = stop.completed_at
    return document


def _without_itinerary(envelope: Envelope) -> h.ReadOnly:
    """Return the headers without an itinerary. They arrived with a message, so they are not checked."""
    return h.ReadOnly({name: value for name, value in envelope.headers.items() if name != h.ROUTING_SLIP})


class Route:
    """Reads the route of a message in both forms. If it has both, the itinerary is used. A malformed one raises
    `RouteError`."""

    @staticmethod
    def of(message: Message[Any]) -> RoutingSlip | Itinerary | None:
        return Route.from_headers(message.wire_headers)

    @staticmethod
    def from_headers(wire_headers: Mapping[str, HeaderValue]) -> RoutingSlip | Itinerary | None:
        itinerary = Itinerary.from_headers(wire_headers)
        return RoutingSlip.from_headers(wire_headers) if itinerary is None else itinerary


def address_of(slip: Slip) -> ItineraryStop:
    """Return the address of the current stop. Outside a pipeline, the name of a step is its queue."""
    current = slip.current
    if current is None:
        raise RouteError("the routing slip is finished: there is no step left to send the message to")
    return ItineraryStop("", current, current) if isinstance(current, str) else current


def addresses_of(slip: Slip) -> list[tuple[str, str]]:
    """Return exchange and routing key of all stops, also the completed ones."""
    if isinstance(slip, RoutingSlip):
        return [("", name) for name in slip.steps]
    return [(stop.exchange, stop.routing_key) for stop in (*slip.done, *slip.steps)]


def readable_slip(headers: Headers) -> Slip | None:
    """Return the slip in the headers. `None`: they have none, or a malformed one."""
    try:
        return Route.from_headers(headers)
    except RouteError:
        return None


# Visits. A message keeps its id on a route, so the id does not tell a second visit of a stop from a copy of the first.
# The position does where the slip names the stop twice. Where the slip goes back, the message begins a new lap.


def in_next_lap(envelope: Envelope) -> Envelope:
    lap = h.cap_integer(h.count(envelope.carried, h.ROUTE_LAP) + 1)
    return envelope.replace(carried=h.ReadOnly({**envelope.carried, h.ROUTE_LAP: lap}))


def name_of_visit(stops: Sequence[object], position: int, headers: Headers) -> str:
    """Return `#{lap}.{position}` if the message may have been at this stop before, and no text otherwise."""
    lap = h.count(headers, h.ROUTE_LAP)
    is_repeated = position < len(stops) and stops[position] in stops[:position]
    return f"#{lap}.{position}" if lap or is_repeated else ""


def visit_of(headers: Headers) -> str:
    """Return `name_of_visit` for a message that has arrived."""
    slip = readable_slip(headers) if h.ROUTE in headers or h.ROUTING_SLIP in headers else None
    return "" if slip is None else name_of_visit(addresses_of(slip), slip.position, headers)


def is_result_of_step(headers: Headers) -> bool:
    """Whether a step has made this message. A second run of that step keeps the id, but may give another body."""
    slip = readable_slip(headers) if h.ROUTE in headers or h.ROUTING_SLIP in headers else None
    return slip is not None and (slip.position > 0 or h.ROUTE_LAP in headers)
