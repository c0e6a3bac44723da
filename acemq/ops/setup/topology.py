"""The work behind the commands of `acemq topology`."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol, runtime_checkable

import msgspec

from acemq._util.inspection import implements
from acemq.control.messages import private_queue
from acemq.core.optional_parts import Unbinding
from acemq.core.topology import SCHEDULER_TOPOLOGY, Finding, Plan, Topology, dead_letter_topology, merge_latest, union
from acemq.core.topology.needs import Needs
from acemq.engine.connection import Connection, runtime_of
from acemq.errors import AuthenticationError
from acemq.jobs.values import Acted, Actor
from acemq.mq import AceMQ
from acemq.ops.base.audit import audit_act
from acemq.ops.messages.queues import consumed_queues
lazy from acemq.app.parts import Part
lazy from acemq.jobs import Jobs

_MAX_NAMES = 10
"""Largest number of names in a sentence."""


@runtime_checkable
class ListsNeeds(Protocol):
    """Optional part of a transport whose broker has other objects than a topology, for `acemq topology plan`."""

    async def list_needs(self, topology: Topology) -> Needs:
        """Return what an administrator must create and grant. It changes nothing, and needs no rights."""
        ...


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


class ApplyOutcome(msgspec.Struct, frozen=True):
    """State of the objects that were missing before, as a second look at the broker shows it."""

    made: tuple[str, ...]
    missing: tuple[str, ...]
    unknown: tuple[str, ...]
    """The broker does not list these. Creating them again is harmless."""

    def __str__(self) -> str:
        parts = (("created", self.made), ("not created", self.missing), ("not listed by this broker", self.unknown))
        return "; ".join(f"{state}: {_join_names(names)}" for state, names in parts if names)


def outcome_between(before: Plan, now: Plan) -> ApplyOutcome:
    """Compare two plans of the same topology. An object counts as made even if another program has made it."""
    was_missing = {_name(finding) for finding in before.findings if finding.verdict == "missing"}
    found: dict[str, list[str]] = {"made": [], "missing": [], "unknown": []}
    for finding in now.findings:
        if _name(finding) in was_missing:
            if finding.verdict == "missing":
                state = "missing"
            elif finding.kind == "binding" and finding.note:
                state = "unknown"  # Such a binding is only assumed to exist.
            else:
                state = "made"
            found[state].append(_name(finding))
    return ApplyOutcome(tuple(found["made"]), tuple(found["missing"]), tuple(found["unknown"]))


def _join_names(names: Sequence[str]) -> str:
    more = f" and {len(names) - _MAX_NAMES:,} more" if len(names) > _MAX_NAMES else ""
    return f"{', '.join(names[:_MAX_NAMES])}{more}"


def _name(finding: Finding) -> str:
    return f"{finding.kind} {finding.name}"


async def unbind(
    mq: Connection, request: Unbinding, program: Topology | None, *, by: Actor, jobs: Jobs | None = None
) -> bool | None:
    """Remove a binding as `Connection.unbind` does, and audit that. `program` has the bindings that must stay."""
    topology = runtime_of(mq).topology
    if program is not None:
        topology.bindings.add(program)
    has_existed = await topology.unbind(request)
    if has_existed is not False:
        binding = request.binding
        detail = f"from {binding.exchange} on {binding.key!r}{', forced' if request.force else ''}"
        await audit_act(by, "unbind", binding.queue, Acted(affected=1), detail=detail, jobs=jobs)
    return has_existed
