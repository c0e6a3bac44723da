"""The queues that each message reaches: one, those of its subscribers, or those of its steps. No I/O."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import groupby
from typing import Literal

import msgspec

from acemq.core.idempotency import claim_key
from acemq.core.routes import RoutingSlip, Slip, addresses_of, name_of_visit, readable_slip
from acemq.ops.explain.copies import Copy
from acemq.ops.explain.receivers import Receivers
from acemq.patterns.routing_slip import interop_hop_id


class Stop(msgspec.Struct, kw_only=True, eq=False):
    """One message in one queue."""

    name: str
    queue: str
    """The name with which the program has declared it."""
    id: str
    copies: list[Copy] = []
    visit: str = ""
    """See `name_of_visit`."""

    @property
    def claim_key(self) -> str:
        return claim_key(self.queue + self.visit, self.id)

    @property
    def type(self) -> str | None:
        return next((each.type for each in self.copies if each.type), None)


class Way(msgspec.Struct, kw_only=True, eq=False):
    """One send, and its stops."""

    kind: Literal["message", "event", "run"]
    name: str
    id: str
    copies: Sequence[Copy]
    stops: list[Stop]
    is_pipeline: bool = False
    """False for a run along a routing slip of the program's own."""


def ways_of(copies: Sequence[Copy], receivers: Receivers) -> list[Way]:
    """Return the ways in the order of their first copies."""
    runs = defaultdict[object, list[tuple[Copy, Slip]]](list)
    others = defaultdict[str, list[Copy]](list)
    for copy in copies:
        if (slip := readable_slip(copy.headers)) is None or not _is_at_current_stop(copy, slip):
            others[copy.id].append(copy)
        else:
            runs[_run_of(copy, slip)].append((copy, slip))
    ways = [_run(each, receivers) for each in runs.values()]
    steps = {(stop.queue, stop.id): (way, stop) for way in ways for stop in way.stops}
    for id, of_id in others.items():
        rest = list[Copy]()
        for copy in of_id:
            # A message that was sent to the queue of a step gets its slip only there. A halt has no headers at all.
            way, stop = steps.get((receivers.declared_name(copy.queue, copy.headers), id), (None, None))
            if way is None or stop is None or copy.exchange:
                rest.append(copy)
            else:
                stop.copies.append(copy)
                way.copies = [*way.copies, copy]
        ways += _sends(id, rest, receivers)
    places = {copy: place for place, copy in enumerate(copies)}
    return sorted(ways, key=lambda way: min(places[each] for each in way.copies))


def add_claimed_stop(ways: list[Way], id: str, queue: str) -> None:
    """Add the stop of a message that only its claim proves."""
    stop = Stop(name=queue, queue=queue, id=id)
    if (event := next((each for each in ways if each.kind == "event" and each.id == id), None)) is None:
        ways.append(Way(kind="message", name=queue, id=id, copies=(), stops=[stop]))
    else:
        stop.copies = [each for each in event.copies if each.exchange]
        event.stops.append(stop)


def _sends(id: str, copies: Sequence[Copy], receivers: Receivers) -> list[Way]:
    """Return the ways of one id without a route. Each copy in a queue belongs to its event, if there is one."""
    by_queue = defaultdict[str, list[Copy]](list)
    for copy in copies:
        if not copy.exchange:
            by_queue[receivers.declared_name(copy.queue, copy.headers)].append(copy)
    if (sent := next((each for each in copies if each.exchange), None)) is None:
        stops = [Stop(name=queue, queue=queue, id=id, copies=each) for queue, each in by_queue.items()]
        return [Way(kind="message", name=each.name, id=id, copies=each.copies, stops=[each]) for each in stops]
    bound = receivers.bound_to(sent.exchange, sent.queue) if sent.is_published else []
    stops = [
        Stop(name=queue, queue=queue, id=id, copies=[sent, *by_queue.get(queue, ())])
        for queue in dict.fromkeys((*bound, *by_queue))
    ]
    return [Way(kind="event", name=f"{sent.exchange} {sent.queue}".strip(), id=id, copies=copies, stops=stops)]


def _is_at_current_stop(copy: Copy, slip: Slip) -> bool:
    """A handler may pass an envelope with its slip on to any other queue. That message is no step of the run."""
    if slip.is_finished:
        return False
    exchange, key = addresses_of(slip)[slip.position]
    has_left_exchange = bool(exchange) and copy.source != "outbox"
    return (copy.exchange, copy.queue) == (exchange, key) or has_left_exchange or _pipeline_of(copy, slip) is not None


def _pipeline_of(copy: Copy, slip: Slip) -> str | None:
    """Return the name of the pipeline in which the message is at a step."""
    step = slip.current if isinstance(slip, RoutingSlip) else slip.steps[0].name
    if copy.exchange:
        return copy.exchange if isinstance(slip, RoutingSlip) and copy.queue == step else None
    pipeline = copy.queue.removesuffix(f".{step}")
    return None if pipeline == copy.queue else pipeline


def _run_of(copy: Copy, slip: Slip) -> object:
    """With `interop`, each hop has a new id. A slip that names queues may be reused, so its id names no run."""
    if isinstance(slip, RoutingSlip) and slip.run_id and _pipeline_of(copy, slip):
        return slip.run_id
    return copy.id, tuple(addresses_of(slip))


def _run(found: Sequence[tuple[Copy, Slip]], receivers: Receivers) -> Way:
    found = sorted(found, key=lambda each: each[1].position)
    at_position = {at: [copy for copy, _ in group] for at, group in groupby(found, lambda each: each[1].position)}
    known, slip = found[0]
    pipeline = next(filter(None, (_pipeline_of(*each) for each in found)), None)
    is_interop = pipeline is not None and any(copy.exchange or copy.id != known.id for copy, _ in found)
    addresses = addresses_of(slip)
    stops = list[Stop]()
    id = known.id
    for position, (exchange, key) in enumerate(addresses):
        if isinstance(slip, RoutingSlip):
            name, queue = key, key if pipeline is None else f"{pipeline}.{key}"
        else:
            name = (*slip.done, *slip.steps)[position].label
            queue = next(iter(receivers.bound_to(exchange, key)), name) if exchange else key
        if copies := at_position.get(position, []):
            known = copies[-1]
            id = known.id
        elif is_interop and position > slip.position:
            id = interop_hop_id(id, pipeline or "", key)
        visit = name_of_visit(addresses, position, known.headers)
        stops.append(Stop(name=name, queue=receivers.declared_name(queue), id=id, copies=copies, visit=visit))
    copies = [copy for copy, _ in found]
    name = pipeline or "routing slip"
    return Way(kind="run", name=name, id=copies[0].id, copies=copies, stops=stops, is_pipeline=pipeline is not None)
