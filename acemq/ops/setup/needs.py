"""The plan of a topology, with all that a running service needs on a broker which another team runs."""

from collections.abc import Sequence
from typing import NamedTuple

from acemq._util.inspection import implements
from acemq.control.messages import private_queue
from acemq.core.topology import SCHEDULER_TOPOLOGY, Plan, Topology, dead_letter_topology, merge_latest, union
from acemq.core.topology.needs import Needs
from acemq.core.transport import ListsNeeds
from acemq.engine.connection import runtime_of
from acemq.errors import AuthenticationError
from acemq.mq import AceMQ
from acemq.ops.messages.queues import consumed_queues
lazy from acemq.app.parts import Part


class PlanWithNeeds(NamedTuple):
    plan: Plan
    needs: Needs | None
    """`None`: the transport does not list them."""
    is_compared: bool


async def plan_with_needs(mq: AceMQ, topology: Topology, parts: Sequence[Part]) -> PlanWithNeeds:
    """Compare a topology, and list its needs. A user who lacks a right to compare gets them with an empty plan."""
    runtime = runtime_of(mq)
    if not implements(runtime.transport, ListsNeeds):
        return PlanWithNeeds(await mq.plan(topology), None, is_compared=True)
    needs = await runtime.ask(runtime.transport.list_needs(_with_helpers(mq, topology, parts)))
    try:
        return PlanWithNeeds(await mq.plan(topology), needs, is_compared=True)
    except AuthenticationError as error:
        return PlanWithNeeds(Plan((), (f"nothing was compared, because {error}",)), needs, is_compared=False)


def _with_helpers(mq: AceMQ, topology: Topology, parts: Sequence[Part]) -> Topology:
    """Add what a run declares by itself. Any program may delay a message, ask for a reply, or answer an operator."""
    handled = {each.source for part in parts for each in part.inputs()}
    special = {each.name for each in topology.queues if each.part_of is not None or each.exclusive}
    helpers = [SCHEDULER_TOPOLOGY, private_queue("acemq.control.plan", "#"), *(part.helpers(mq) for part in parts)]
    for queue in consumed_queues(topology):
        if queue in special:
            helpers.append(dead_letter_topology(queue))
        elif queue not in handled:
            helpers.append(runtime_of(mq).topology.of_consumer(queue))
    # A hook or another program may declare the queue of a handler.
    plain = (each for part in parts for each in part.inputs() if not (each.is_private or each.partitions))
    undeclared = [Topology().queue(each.source) for each in plain]
    return merge_latest(merge_latest(union(undeclared), union(helpers)), topology)
