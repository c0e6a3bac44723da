"""Acts on job queues and circuit breakers."""

from starlette.responses import Response

from acemq.deck.acts.single import ActForm, FormInput, PresentValue, SingleAct
from acemq.deck.addresses import address
from acemq.deck.fields import WrongField, blaming
from acemq.deck.visit import Visit
from acemq.ops.base.wording import counted
from acemq.ops.jobs import jobs as ops
from acemq.ops.jobs.task_names import known_tasks


async def _pause_form(visit: Visit) -> ActForm:
    name = visit.fields.required("queue")
    return ActForm(
        heading=f"Pause {name}",
        lead="No worker starts a job of this queue until it is resumed. Running jobs continue.",
        button="Pause",
        to=address("acts", "pause-queue", queue=name),
        back=address("queues", "jobs", name),
        inputs=[FormInput("note", "Note for your colleagues")],
    )


async def _pause(visit: Visit) -> Response:
    name = visit.fields.required("queue")
    with blaming("note"):
        is_new = await visit.jobs.queues.pause(name, by=visit.actor, note=visit.fields.text("note") or "")
    return visit.done(
        address("queues", "jobs", name), f"Queue {name} {'is paused' if is_new else 'was paused already'}."
    )


async def _resume(visit: Visit) -> Response:
    name = visit.fields.required("queue")
    was_paused = await visit.jobs.queues.resume(name, by=visit.actor)
    return visit.done(
        address("queues", "jobs", name), f"Queue {name} {'is resumed' if was_paused else 'was not paused'}."
    )


async def _cap_form(visit: Visit) -> ActForm:
    name = visit.fields.required("queue")
    cap = (await ops.queue_report(visit.jobs, name)).queue.cap
    return ActForm(
        heading=f"Cap {name}",
        lead="All workers together run at most so many jobs of this queue. A lower cap cancels nothing.",
        button="Set the cap",
        to=address("acts", "cap-queue", queue=name),
        back=address("queues", "jobs", name),
        inputs=[FormInput("cap", "Jobs at once", "number", cap, "Empty: no cap.")],
        present=_present_cap(visit, cap),
    )


def _present_cap(visit: Visit, cap: int | None) -> PresentValue:
    return PresentValue("no cap" if cap is None else str(cap), str(cap), "was", visit.fields.text("was"))


async def _cap(visit: Visit) -> Response:
    name = visit.fields.required("queue")
    most = visit.fields.number("cap")
    queue = await ops.find_queue(visit.jobs, name)
    _present_cap(visit, queue.cap).check_seen()
    await visit.jobs.queues.cap(name, most, revision=queue.revision, by=visit.actor)
    effect = "has no cap" if most is None else f"runs at most {counted(most, 'job')} at once"
    return visit.done(address("queues", "jobs", name), f"Queue {name} {effect}.")


async def _group_cap_form(visit: Visit) -> ActForm:
    queue = await ops.find_queue(visit.jobs, visit.fields.required("queue"))
    return ActForm(
        heading=f"Cap the groups of {queue.name}",
        lead="All workers together run at most so many jobs of each group. A lower cap cancels nothing.",
        button="Set the group cap",
        to=address("acts", "cap-groups", queue=queue.name),
        back=address("queues", "jobs", queue.name),
        inputs=[FormInput("cap", "Jobs of one group at once", "number", queue.group_cap, "Empty: no cap.")],
        present=_present_cap(visit, queue.group_cap),
    )


async def _cap_groups(visit: Visit) -> Response:
    name = visit.fields.required("queue")
    most = visit.fields.number("cap", 1)
    _present_cap(visit, (await ops.find_queue(visit.jobs, name)).group_cap).check_seen()
    _, text = await ops.cap_groups(visit.jobs, name, most, by=visit.actor)
    return visit.done(address("queues", "jobs", name), text)


async def _reset_group_form(visit: Visit) -> ActForm:
    queue = await ops.find_queue(visit.jobs, visit.fields.required("queue"))
    group = visit.fields.required("group")
    return ActForm(
        heading=f"Reset the group {group} of {queue.name}",
        lead="Its hold ends, and it has its whole rate again. The rate of its waiting jobs stays the same, "
        "so a backlog beyond that rate holds the group again.",
        button="Reset the group",
        to=address("acts", "reset-group", queue=queue.name, group=group),
        back=address("queues", "jobs", queue.name),
    )


async def _reset_group(visit: Visit) -> Response:
    name = visit.fields.required("queue")
    with blaming("group"):
        text = await ops.reset_group(visit.jobs, name, visit.fields.required("group"), by=visit.actor)
    return visit.done(address("queues", "jobs", name), text)


async def _breaker_form(visit: Visit) -> ActForm:
    return ActForm(
        heading="Open a circuit breaker",
        lead="The jobs of the task are held until an operator closes it. They lose no attempt.",
        button="Open the breaker",
        to=address("acts", "open-breaker"),
        back="workers",
        inputs=[FormInput("task", "Task", "choice", choices={each: each for each in await known_tasks(visit.jobs)})],
    )


async def _open_breaker(visit: Visit) -> Response:
    if (task := visit.fields.required("task")) not in await known_tasks(visit.jobs):
        raise WrongField("task", "No worker and no recent job has this task. Choose one of the list.")
    found = await visit.jobs.breakers.open(task, by=visit.actor)
    return visit.done("workers", f"The circuit breaker of {found.task} is {found.state}.")


async def _close_breaker(visit: Visit) -> Response:
    found = await visit.jobs.breakers.close(visit.fields.required("task"), by=visit.actor)
    return visit.done("workers", f"The circuit breaker of {found.task} is {found.state}.")


ACTS = {
    "pause-queue": SingleAct(_pause, _pause_form),
    "resume-queue": SingleAct(_resume),
    "cap-queue": SingleAct(_cap, _cap_form),
    "cap-groups": SingleAct(_cap_groups, _group_cap_form),
    "reset-group": SingleAct(_reset_group, _reset_group_form),
    "open-breaker": SingleAct(_open_breaker, _breaker_form),
    "close-breaker": SingleAct(_close_breaker),
}
