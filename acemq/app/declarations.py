"""Applies the topologies of `App.declare` at a start."""

from collections.abc import Sequence
from itertools import groupby
from operator import itemgetter

from acemq.core.topology import Topology, union
from acemq.core.transport import ApplyMode
from acemq.engine.connection import runtime_of
from acemq.errors import TopologyError
from acemq.mq import AceMQ


async def declare_all(mq: AceMQ, declarations: Sequence[tuple[Topology, ApplyMode]]) -> None:
    """Declare the topologies. If some are wrong, raise the error of the first of those."""
    for mode, alike in groupby(declarations, itemgetter(1)):
        topologies = [topology for topology, _ in alike]
        if not await _declare_as_one(mq, topologies, mode):
            for topology in topologies:
                await mq.declare(topology, mode=mode)


async def _declare_as_one(mq: AceMQ, topologies: Sequence[Topology], mode: ApplyMode) -> bool:
    """Let the transport check many objects at once, and shared ones only once. `False`: declare each by itself."""
    # An empty topology gets a warning of its own. A postponed one that fails must not keep the others from the broker.
    if len(topologies) == 1 or Topology() in topologies or runtime_of(mq).is_postponing:
        return False
    try:
        for topology in topologies:
            topology.validate()
        await mq.declare(union(topologies), mode=mode)
    except TopologyError:
        return False
    return True
