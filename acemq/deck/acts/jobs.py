"""Acts on one job, and on the jobs of a filter or of ticked rows."""

from datetime import timedelta
from functools import partial
from urllib.parse import unquote

from msgspec.structs import replace
from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck.acts.bulk import REASONS, BulkAct
from acemq.deck.acts.single import ActForm, FormInput, PresentValue, SingleAct, check_words, request_id_of
from acemq.deck.addresses import address, packed
from acemq.deck.fields import FILTER_FIELDS, FormFields, WrongField, blaming
from acemq.deck.formats import as_json, cut
from acemq.deck.views.jobs import SEARCH_FIELDS, show_details
from acemq.deck.visit import Visit
from acemq.jobs import CancelResult, JobRecord, JobState
from acemq.jobs.admin.dead_jobs import check_requeue, family_to_requeue
from acemq.jobs.admin.readers import ALL
from acemq.jobs.jobs import runtime_of, tasks_of
from acemq.jobs.limits import check_job_name, check_note, check_text
from acemq.jobs.stores.rules import needs_inspection
from acemq.jobs.tasks.records import REDACTED
from acemq.jobs.values import GROUP_LIMIT
from acemq.ops.base.bulk import BulkResult, BulkScope, Pace, Preview
from acemq.ops.base.wording import counted
from acemq.ops.facts import cause_of_hold
from acemq.ops.jobs import bulk_jobs, workflows
from acemq.ops.jobs import children as family
from acemq.ops.jobs import jobs as ops
from acemq.ops.jobs.bulk_jobs import JobSelection, JobVerb
from acemq.ops.jobs.edited_arguments import editable_arguments, read_edited
from acemq.ops.jobs.signal_values import awaited_type, field_names

MAX_DELAY_SECONDS = 366 * 86_400
MAX_OFFERED_STEPS = 200
_STEPS_ARE_DONE = "These steps are done with the present arguments. They keep their results, and do not run again."
_CANCELLED = {
    CancelResult.REQUESTED: "The job runs, and its worker is asked to stop it.",
    CancelResult.TOO_LATE: "The job has ended already. Nothing was changed.",
    CancelResult.UNKNOWN: "The job is gone. Nothing was changed.",
}


async def _enqueue_form(visit: Visit) -> ActForm:
    tasks = {each.name: f"{each.name} ({', '.join(each.arguments.names)})" for each in tasks_of(visit.jobs).values()}
    if not tasks:
        raise HTTPException(404, "This Deck knows no task. Give it the Jobs that has your tasks.")
    like = visit.fields.text("like")
    job = None if like is None else (await ops.details(visit.jobs, like)).job
    lock = f"the lock “{job.lock}”, " if job and job.lock else ""
    same_queue = "" if job is None else f"{job.queue} for {job.task}, otherwise "
    arguments = "{}" if job is None else await _arguments_text(visit, job)
    return ActForm(
        heading="Enqueue a job" if job is None else f"Run {job.task} again",
        lead="The task checks the arguments. The new job names you as its creator."
        + ("" if job is None else f" It keeps {lock}tags, headers and time limits, also with other arguments."),
        button="Enqueue",
        to=address("acts", "enqueue", like=job and job.id, **visit.fields.only("form")),
        back="jobs" if job is None else address("jobs", job.id),
        inputs=[
            FormInput("task", "Task", "choice", job and job.task, choices=dict(sorted(tasks.items()))),
            FormInput("arguments", "Arguments", "json", arguments, "A JSON object, by parameter name."),
            FormInput("queue", "Queue", hint=f"Empty: {same_queue}that of the task."),
            FormInput("group", "Group", "text", job and job.group, "Needed if the task has a rate for each group."),
            FormInput("priority", "Priority", "number", job and job.priority, "From -100 to 100."),
            FormInput("delay", "Delay in seconds", "number"),
        ],
    )


async def _enqueue(visit: Visit) -> Response:
    fields = visit.fields
    task = fields.required("task")
    arguments = fields.json_object("arguments")
    priority = fields.number("priority", -100, 100)
    delay = fields.number("delay", 0, MAX_DELAY_SECONDS)
    if hidden := [name for name, value in arguments.items() if value == REDACTED]:
        raise WrongField("arguments", f"The value of “{hidden[0]}” is redacted. Give it anew.")
    if queue := fields.text("queue"):
        with blaming("queue"):
            check_job_name("queue", queue)
    if group := fields.text("group"):
        with blaming("group"):
            check_text("group", group, GROUP_LIMIT)
    elif (known := tasks_of(visit.jobs).get(task)) is not None and known.defaults.group_rate is not None:
        raise WrongField("group", "This task has a rate for each group, so its jobs need one. Fill in the group.")
    with blaming("arguments" if task in tasks_of(visit.jobs) else "task"):
        wait = timedelta(seconds=delay) if delay else None
        like = fields.text("like")
        job = await ops.enqueue(
            visit.jobs,
            task,
            arguments,
            by=visit.actor,
            queue=queue,
            priority=priority,
            delay=wait,
            group=group,
            like=like,
            request_id=request_id_of(fields),
        )
    if not job.was_new:
        return visit.done(
            address("jobs", job.id), "This form was sent before, and this is its job. No other is enqueued."
        )
    return visit.done(address("jobs", job.id), f"The job is enqueued in {job.queue}.")


async def _edit_form(visit: Visit) -> ActForm:
    details = await ops.details(visit.jobs, visit.fields.required("job"))
    job = details.job
    present = await _present_arguments(visit, job)
    hint = f"A JSON object, by parameter name. {REDACTED} keeps a redacted value."
    done = [each for each in details.timeline if each.kind == "step" and each.state == "done"]
    return ActForm(
        heading=f"Edit the arguments of {job.task}",
        lead="The task checks them. A dead job stays dead until it is requeued.",
        warning=_STEPS_ARE_DONE if done else None,
        timeline=workflows.folded(done),
        name="Edit",
        button="Save",
        to=address("acts", "edit-job", job=job.id),
        back=address("jobs", job.id),
        job=job.id,
        inputs=[FormInput("arguments", "Arguments", "json", present.text, hint)],
        present=present,
    )


async def _edit(visit: Visit) -> Response:
    jobs = visit.jobs
    arguments = visit.fields.json_object("arguments")
    job = (await ops.details(jobs, visit.fields.required("job"))).job
    (await _present_arguments(visit, job)).check_seen()
    arguments = await read_edited(jobs, job.id, arguments)
    is_dead = job.state is JobState.DEAD
    edit = jobs.dead.edit if is_dead else jobs.edit
    with blaming("arguments"):
        await edit(job.id, revision=job.revision, by=visit.actor, arguments=arguments)
    return visit.done(address("jobs", job.id), f"The arguments are saved.{' Requeue the job to run it.' * is_dead}")


async def _present_arguments(visit: Visit, job: JobRecord) -> PresentValue:
    return PresentValue(await _arguments_text(visit, job), str(job.revision), "revision", visit.fields.text("revision"))


async def _arguments_text(visit: Visit, job: JobRecord) -> str:
    arguments = await editable_arguments(visit.jobs, job)
    if arguments is None:
        return "{}" if job.payload == REDACTED else job.payload
    return as_json(arguments)


async def _run_now(visit: Visit) -> Response:
    id = visit.fields.required("job")
    await ops.edit(visit.jobs, id, by=visit.actor, changes={}, unset=(), priority=None, delay=timedelta())
    job = await visit.jobs.get(id)
    cause = None if job is None else cause_of_hold(job)
    said = "The job is due now." if cause is None else f"The job's delay has ended. It is still held, because {cause}."
    return visit.done(address("jobs", id), said)


async def _signal_form(visit: Visit) -> ActForm:
    details = await ops.details(visit.jobs, visit.fields.required("job"))
    job = details.job
    name = visit.fields.required("name")
    hint = "JSON"
    if (kind := await awaited_type(visit.jobs, job.id, name)) is not None:
        fields = ", ".join(field_names(kind.schema))
        hint += f" of type {kind.name}" + (f", with the fields {cut(fields, 400)}" if fields else "")
    inputs = [FormInput("value", "Value", "json", hint=f"{hint}. Empty: null.")]
    if any(name in each.signals for each in details.waits):
        inputs.append(FormInput("id", "Id", hint="Needed only to send a value that the job has had before."))
    return ActForm(
        heading=f"Signal {name} to {job.task}",
        lead="The job continues with this value. A signal cannot be taken back.",
        button="Send the signal",
        to=address("acts", "signal", job=job.id, name=name),
        back=address("jobs", job.id),
        job=job.id,
        inputs=inputs,
    )


async def _signal(visit: Visit) -> Response:
    id = visit.fields.required("job")
    name = visit.fields.required("name")
    value = visit.fields.text("value") or ""
    with blaming("value"):
        _, text = await ops.signal(
            visit.jobs, id, name, value.strip() or None, by=visit.actor, id=visit.fields.text("id") or None
        )
    return visit.done(address("jobs", id), text)


async def _repeat_form(visit: Visit) -> ActForm:
    details = await ops.details(visit.jobs, visit.fields.required("job"))
    job = details.job
    if not (steps := details.failed_steps[:MAX_OFFERED_STEPS]):
        raise HTTPException(409, "This job is not dead, or a plain requeue repeats all its failed steps.")
    later = await visit.jobs.dead.steps_after(job.id, steps)
    lead = f"No step is recorded after “{steps[0]}”."
    if later:
        lead = f"These have followed “{steps[0]}”, and are not undone. Check that none is a refund or the like."
    if any(each.at is None for each in later):
        lead += " Those without a time may also have run earlier."
    inputs = [FormInput(f"step-{packed(each)}", f"Repeat {each}", "tick", len(steps) == 1) for each in steps]
    if job.reason and needs_inspection(job.reason, abandoned=job.abandoned, retry_after_crash=job.retry_after_crash):
        inputs.append(FormInput("inspected", "Inspected: its last run may be half done", "tick"))
    return ActForm(
        heading=f"Repeat a failed step of {job.task}",
        lead=lead,
        timeline=later,
        button="Requeue",
        to=address("acts", "repeat-step", job=job.id),
        back=address("jobs", job.id),
        job=job.id,
        inputs=inputs,
    )


async def _repeat(visit: Visit) -> Response:
    id = visit.fields.required("job")
    steps = [unquote(name.removeprefix("step-")) for name in visit.fields.given if name.startswith("step-")]
    if not steps:
        raise HTTPException(400, "No step is selected. Tick at least one.")
    inspected = bool(visit.fields.text("inspected"))
    acted = await visit.jobs.dead.requeue(id, by=visit.actor, inspected=inspected, repeat_step=steps)
    if not acted.affected:
        raise HTTPException(409, f"The job was not requeued: {REASONS[next(iter(acted.skipped))]}.")
    return visit.done(address("jobs", id), f"The job is requeued, and repeats {', '.join(steps)}.")


async def _cancel_children_form(visit: Visit) -> ActForm:
    details = await ops.details(visit.jobs, visit.fields.required("job"))
    job = details.job
    children = workflows.unfinished_children(details.timeline)
    those = family.counted_children(len(children), "unfinished")
    return ActForm(
        heading=f"Cancel {those} of {job.task}" if job.finished_at else f"Cancel {job.task} with {those}",
        lead="They become dead jobs, as do their own children. A child with a dedupe key is left. "
        "The workflow can be requeued together with them.",
        timeline=workflows.folded(children),
        button="Cancel them",
        to=address("acts", "cancel-children", job=job.id, shown=len(children)),
        back=address("jobs", job.id),
        job=job.id,
        words=f"cancel {len(children)}",
    )


async def _cancel_children(visit: Visit) -> Response:
    """The words have the number that the form has shown, as children may have ended since."""
    check_words(visit, f"cancel {visit.fields.required('shown')}")
    return await _cancel_one(visit, children=True)


async def _cancel_one(visit: Visit, *, children: bool = False) -> Response:
    id = visit.fields.required("job")
    await ops.find_job(visit.jobs, id)
    result = await visit.jobs.cancel(id, by=visit.actor, children=children)
    said = await ops.describe_cancelled(visit.jobs, id) if result is CancelResult.DONE else _CANCELLED[result]
    if children and result is CancelResult.TOO_LATE:
        said = ""
    of_children = await (family.describe_cancelled if children else family.describe_left)(visit.jobs, id)
    return visit.done(address("jobs", id), f"{said} {of_children}".strip())


async def _requeue_family_form(visit: Visit) -> ActForm:
    details = await ops.details(visit.jobs, visit.fields.required("job"))
    job = details.job
    if job.state is JobState.DEAD:
        await family_to_requeue(runtime_of(visit.jobs), job)
    if not details.cancelled_children:
        raise HTTPException(409, "This job is not dead, or none of its children is cancelled with it.")
    return ActForm(
        heading=f"Requeue {job.task} with {family.counted_children(details.cancelled_children, 'cancelled')}",
        lead="The children that were cancelled with it run again, as do their own. The workflow then continues.",
        button="Requeue them",
        to=address("acts", "requeue-with-children", job=job.id),
        back=address("jobs", job.id),
        job=job.id,
        inputs=[FormInput("inspected", "Inspected: also those whose work may be half done", "tick")],
    )


async def _requeue_family(visit: Visit) -> Response:
    id = visit.fields.required("job")
    how = check_requeue(bool(visit.fields.text("inspected")), None, None, None)
    acted = await family.requeue_with_children(visit.jobs, id, how, by=visit.actor)
    skipped = "".join(f" Skipped {count:,}: {REASONS[reason]}." for reason, count in acted.skipped.items())
    return visit.done(address("jobs", id), f"Requeued {counted(acted.affected, 'job')}.{skipped}")


async def _reveal(visit: Visit) -> Response:
    """Answer with the page itself: an address that showed the values would do so again at each visit."""
    details = await ops.details(visit.jobs, visit.fields.required("job"), revealed_by=visit.actor)
    return await show_details(visit, details)


def _selection(fields: FormFields) -> JobSelection:
    match = fields.job_filter()
    ids = fields.ids()
    everything = bool(fields.text("all"))
    if fields.only(*SEARCH_FIELDS):
        raise HTTPException(400, "A search selects no jobs for an action. Go back, and tick the rows.")
    if match == ALL and not (ids or everything):
        raise HTTPException(400, "No job is selected. Go back, and tick at least one row.")
    return JobSelection(match=match, ids=ids, everything=everything)


async def _preview(verb: JobVerb, visit: Visit) -> Preview[JobRecord]:
    preview = await bulk_jobs.preview(visit.jobs, verb, _selection(visit.fields))
    is_one_requeue = verb == "requeue" and preview.scope.most == len(preview.examples) == 1
    if is_one_requeue and (left := await family.describe_left_dead(visit.jobs, preview.examples[0].id)):
        advice = "If the job waits for them, it dies again. Its page can requeue it with its children."
        return replace(preview, left_out=f"{left} {advice}")
    return preview


async def _cancel(visit: Visit, scope: BulkScope, pace: Pace) -> BulkResult:
    note = visit.fields.text("note") or ""
    with blaming("note"):
        check_note(note)
    return await bulk_jobs.cancel(visit.jobs, _selection(visit.fields), scope, by=visit.actor, note=note, pace=pace)


async def _requeue(visit: Visit, scope: BulkScope, pace: Pace) -> BulkResult:
    how = check_requeue(bool(visit.fields.text("inspected")), None, None, visit.fields.number("rate", 1))
    return await bulk_jobs.requeue(visit.jobs, _selection(visit.fields), scope, how, by=visit.actor, pace=pace)


async def _purge(visit: Visit, scope: BulkScope, pace: Pace) -> BulkResult:
    return await bulk_jobs.purge(visit.jobs, _selection(visit.fields), scope, by=visit.actor, pace=pace)


def _list_of(place: str, fields: FormFields) -> str:
    return address("jobs", place=place, **fields.only(*FILTER_FIELDS))


ACTS = {
    "enqueue": SingleAct(_enqueue, _enqueue_form, creates=True),
    "edit-job": SingleAct(_edit, _edit_form),
    "run-now": SingleAct(_run_now),
    "signal": SingleAct(_signal, _signal_form),
    "repeat-step": SingleAct(_repeat, _repeat_form),
    "cancel-job": SingleAct(_cancel_one),
    "cancel-children": SingleAct(_cancel_children, _cancel_children_form),
    "requeue-with-children": SingleAct(_requeue_family, _requeue_family_form),
    "reveal": SingleAct(_reveal),
}
BULK_ACTS = {
    "cancel-jobs": BulkAct(
        verb="cancel",
        done="cancelled",
        thing="pending job",
        lead="They become dead jobs, which can be requeued. Running jobs and those of acemq itself are left out.",
        selected_by=(*FILTER_FIELDS, "all"),
        inputs=[FormInput("note", "Note for your colleagues")],
        preview=partial(_preview, "cancel"),
        run=_cancel,
        back=partial(_list_of, "active"),
    ),
    "requeue-jobs": BulkAct(
        verb="requeue",
        done="requeued",
        thing="dead job",
        lead="Each runs again with all its attempts, and keeps its id and its history. "
        "A cancelled job is skipped, unless you have selected it by its row, its reason or its fault.",
        selected_by=(*FILTER_FIELDS, "all"),
        inputs=[
            FormInput("rate", "Jobs per second", "number", hint="Empty: all are due at once."),
            FormInput("inspected", "Inspected: also those whose work may be half done", "tick"),
        ],
        preview=partial(_preview, "requeue"),
        run=_requeue,
        back=partial(_list_of, "dead"),
    ),
    "purge-jobs": BulkAct(
        verb="purge",
        done="purged",
        thing="dead job",
        lead="They are deleted for good, with their history.",
        role="purge",
        selected_by=(*FILTER_FIELDS, "all"),
        preview=partial(_preview, "purge"),
        run=_purge,
        back=partial(_list_of, "dead"),
    ),
}
