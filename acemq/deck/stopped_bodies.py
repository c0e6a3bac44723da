"""The bodies of held and halted messages. A process sends one through the broker and logs that, so it is kept."""

from collections.abc import Sequence
from weakref import WeakKeyDictionary

from acemq.control.messages import HaltStatus
from acemq.deck.readings import SharedReadings
from acemq.deck.visit import Visit
from acemq.ops.base.sources import SOURCE_LIMIT
from acemq.ops.processes.control import Processes
from acemq.ops.processes.stopped_messages import StoppedBody, read_bodies

_kept = WeakKeyDictionary[SharedReadings, dict[HaltStatus, StoppedBody]]()
"""Each Deck's bodies of the present halts. A corrected message halts anew, and so has another status."""


async def bodies_of(visit: Visit, processes: Processes, stops: Sequence[HaltStatus]) -> list[StoppedBody]:
    """Return the body of each of these messages, if the operator may see it."""
    if not visit.sees_contents:
        return [StoppedBody()] * len(stops)
    present = {*processes.halts, *processes.room_waits}
    kept = {stop: body for stop, body in _kept.get(visit.readings, {}).items() if stop in present}
    new = [each for each in stops if each not in kept]
    found = await read_bodies(visit.sources, processes, new, SOURCE_LIMIT, by=visit.actor)
    _kept[visit.readings] = kept | {stop: body for stop, body in found.items() if body.text and not body.is_as_sent}
    return [kept.get(each) or found.get(each, StoppedBody()) for each in stops]
