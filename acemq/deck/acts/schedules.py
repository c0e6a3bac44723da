"""Acts on a schedule."""

from functools import partial

from starlette.responses import Response

from acemq.deck.acts.single import ActForm, FormInput, SingleAct, request_id_of
from acemq.deck.addresses import address
from acemq.deck.visit import Visit
from acemq.jobs import Scope
from acemq.ops.jobs import schedules as ops


async def _trigger_form(visit: Visit) -> ActForm:
    record = await visit.jobs.schedules.get(visit.fields.required("schedule"))
    inputs = [FormInput("for", "For a missed time", hint="Such as 2027-01-13T02:30, in UTC. Empty: for now.")]
    if record.scope is Scope.NODE:
        inputs.append(FormInput("node", "Node"))
    inputs.append(FormInput("force", "Also if its last job has not ended, or this time has a job", "tick"))
    return ActForm(
        heading=f"Trigger {record.name}",
        lead=f"This enqueues a job of {record.call.task} in {record.call.queue}, also if the schedule is disabled.",
        button="Trigger",
        to=address("acts", "trigger-schedule", schedule=record.name, **visit.fields.only("form")),
        back=address("schedules", record.name),
        inputs=inputs,
    )


async def _trigger(visit: Visit) -> Response:
    fields = visit.fields
    name = visit.fields.required("schedule")
    is_per_node = (await visit.jobs.schedules.get(name)).scope is Scope.NODE
    node = fields.required("node") if is_per_node else None
    force = bool(fields.text("force"))
    job = await ops.trigger(
        visit.jobs,
        name,
        by=visit.actor,
        force=force,
        node=node,
        scheduled_for=fields.time("for"),
        request_id=request_id_of(fields),
    )
    return visit.done(address("schedules", name), f"Job {job.id} is enqueued in {job.queue}.")


async def _set_enabled(enabled: bool, visit: Visit) -> Response:
    name = visit.fields.required("schedule")
    state = "enabled" if enabled else "disabled"
    is_changed = await ops.set_enabled(visit.jobs, name, enabled, by=visit.actor)
    return visit.done(
        address("schedules", name), f"Schedule {name} {f'is {state}' if is_changed else f'was {state} already'}."
    )


ACTS = {
    "trigger-schedule": SingleAct(_trigger, _trigger_form, creates=True),
    "enable-schedule": SingleAct(partial(_set_enabled, True)),
    "disable-schedule": SingleAct(partial(_set_enabled, False)),
}
