"""Removes a binding for an operator."""

from acemq.core.topology import Topology
from acemq.core.transport import Unbinding
from acemq.engine.connection import Connection, runtime_of
from acemq.jobs.values import Acted, Actor
from acemq.ops.base.audit import audit_act
lazy from acemq.jobs import Jobs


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
