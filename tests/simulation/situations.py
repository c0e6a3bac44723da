"""The situations that a run has met: combinations of a feature, what happened to a message or job, and an event.

Each is a tuple. Lines of code would say too little, because most faults show only in one such combination.
"""

from itertools import combinations, pairwise

from tests.simulation.jobs.scenario import Job
from tests.simulation.rules import facts
from tests.simulation.scenario import Queue, Stream, is_once

_OF_FLOWS = ("is_idempotent", "has_outbox", "has_timeout", "has_max_age", "backoff", "on_failure", "slip", "start")
_OF_TASKS = ("is_idempotent", "has_timeout", "has_max_age", "has_expiry", "retry_after_crash", "dedupe", "is_renamed")
_RESTARTS = {"stop", "deploy", "rolling_restart"}

_CENTRAL = {
    *("relay", "waits", "replay", "sent back", "visits", "gap", "claim", "reader ends", "halted", "scheduler"),
    *("requeued", "signal", "turn"),
    *("expires", "once meets", "restarts", "loses its lease", "undoing", "duplicate", "occurrence", "enqueued"),
}
"""Few situations begin with each of these words, and they alone reach their part of acemq."""


def worth_of(situation):
    return 8 if situation[0] in _CENTRAL else 1


def _options_of(part, names):
    return [(name, value) for name in names if (value := getattr(part, name, None))]


# Messages


def of_messages(scenario, history):
    for runs in facts.groups(history.runs, lambda run: (run.label, run.stage)).values():
        for run, following in pairwise((*runs, None)):
            yield from _of_run(scenario, history, run)
            yield from _of_neighbours(scenario, history, run)
            yield from _of_sequel(scenario, history, run, following)
    for delivery, flow in facts.deliveries_in(scenario, history):
        if not history.runs_in(delivery):
            yield from _of_unhandled(scenario, history, delivery, flow)
    for flow in scenario.flows:
        runs = [run for run in history.runs if scenario.flow_of(run.label) is flow]
        for one, other in pairwise(runs):
            yield "follows", _kind_of(flow), one.result, one.label == other.label, one.attempt > 1
        yield from _of_reader(history, flow, runs) if isinstance(flow, Stream) else ()
        yield from _of_relay(scenario, history, flow) if flow.has_outbox else ()
    yield from _of_senders(scenario, history)
    yield from _of_dead_letters(scenario, history)
    for event in scenario.events:
        if event.moment and history.happened({event.kind}):
            yield from (("aimed", event.kind, event.moment, _kind_of(flow)) for flow in scenario.flows[:1])


def _kind_of(flow):
    return flow.reader if isinstance(flow, Queue) else type(flow).__name__


def _broker_of(scenario):
    return "rabbitmq" if scenario.is_rabbitmq else "leased" if scenario.has_leases else "memory"


def _of_run(scenario, history, run):
    flow, send, delivery = scenario.flow_of(run.label), scenario.send_of(run.label), history.delivery_of(run)
    kind, broker, verdict = _kind_of(flow), _broker_of(scenario), facts.verdict_of(scenario, history, run)
    seconds = run.ended - run.began
    yield kind, run.result, verdict
    yield broker, verdict, delivery.end, facts.keeps_places(flow)
    yield from ((kind, option, verdict) for option in _options_of(flow, _OF_FLOWS))
    yield kind, min(run.attempt, 2), verdict, facts.has_next_step(history, run), bool(run.stage)
    yield kind, "copies", send.is_sent_twice, facts.is_guarded(scenario, run.label), verdict
    yield kind, "send", broker, send.delay, bool(send.via), bool(send.expires_in), flow.has_outbox
    yield "long", kind, broker, flow.is_idempotent, seconds > 35
    for incident in history.happened(facts.DISTURBANCES, run.began, delivery.ended, run.process):
        if incident.label in (None, run.label):
            yield kind, "meets", incident.kind, flow.is_idempotent
            yield "meets", incident.kind, verdict, facts.keeps_places(flow)
            yield "ends in", incident.kind, run.result, flow.is_idempotent, seconds > 25
    if run.step and flow.is_idempotent:
        yield "visits", run.step in run.passed, run.is_rewound, flow.slip
    if flow.is_idempotent and seconds > 25:
        yield "claim", run.result
    if is_once(flow):
        yield "once meets", run.result, run.is_committed, verdict


def _of_neighbours(scenario, history, run):
    """Yield what concerns the later messages that the consumer had fetched at the end of this delivery."""
    flow, delivery, broker = scenario.flow_of(run.label), history.delivery_of(run), _broker_of(scenario)
    same = (each for each in history.deliveries if (each.process, each.queue) == (delivery.process, delivery.queue))
    behind = [each for each in same if delivery.began < each.began < delivery.ended < each.ended]
    concurrency, is_long = facts.concurrency_of(flow), run.ended - run.began > 1
    yield _kind_of(flow), "has others behind", bool(behind), facts.verdict_of(scenario, history, run), delivery.end
    if concurrency > 1 or behind:
        yield _kind_of(flow), "concurrency", concurrency, len(behind) >= concurrency, is_long
    is_lost_alone = delivery.is_lost and any(each.ended > delivery.ended + 1 for each in behind)
    yield "gap", facts.keeps_places(flow), broker, is_lost_alone
    if is_lost_alone and delivery.end == "lease" and facts.keeps_places(flow):
        yield "gap", scenario.broker, run.result
        yield "gap", scenario.broker, run.result, len({event.kind for event in scenario.events}) == 1
    stops = sum(each.end in ("requeued", "returned") for each in history.deliveries_of(run.label, run.began))
    if concurrency > 1 and behind and stops > 2 and is_long:
        yield "restarts", broker, stops > 4, {event.kind for event in scenario.events} <= _RESTARTS


def _of_sequel(scenario, history, run, following):
    flow, broker, verdict = scenario.flow_of(run.label), _broker_of(scenario), facts.verdict_of(scenario, history, run)
    if facts.halts(flow, verdict):
        yield "halted", _kind_of(flow), run.result, following is not None
    if following and verdict == "retry":
        for pause in history.happened({"pause"}, run.ended, following.began, run.process):
            yield "waits", _kind_of(flow), pause.ended > run.ended + flow.retry_seconds + 0.5 > pause.began + 1
        yield "expires", bool(scenario.send_of(run.label).expires_in), broker
        yield "waits", broker, flow.backoff, flow.retry_seconds > 30, facts.is_calm(history, run.ended, following.began)
        yield "waits", flow.backoff, min(run.attempt, 4), run.result
        yield "waits", scenario.broker, flow.retry_seconds, run.result == "retry_later", flow.has_default_prefetch
    if following and facts.was_sent_back(history, run.label, run.ended, following.began):
        manners = {each.asked.keeps_attempts for each in history.replays if run.ended < each.began < following.began}
        yield "sent back", _kind_of(flow), run.attempt > 1
        yield "sent back", min(manners, default=None), run.attempt > 1


def _of_unhandled(scenario, history, delivery, flow):
    suffix = delivery.queue.rpartition(".")[2].strip("0123456789") if "." in delivery.queue else ""
    place = len(suffix) > 1 and suffix  # a step has one letter
    yield "unhandled", _kind_of(flow), place, delivery.end, _broker_of(scenario)
    for incident in history.happened(facts.DISTURBANCES, delivery.began, delivery.ended, delivery.process):
        if incident.label in (None, delivery.label):
            yield "unhandled", place or _kind_of(flow), incident.kind
            if "schedule" in delivery.queue:
                yield "scheduler", incident.kind
            if is_once(flow) and delivery.queue == flow.name:
                yield "once meets", incident.kind in facts.DATABASE_FAULTS, delivery.end


def _of_reader(history, flow, runs):
    for end in [each for each in history.happened({*facts.ENDS, "stop"}) if each.process.startswith("p0.")]:
        done = [run for run in runs if run.process == end.process and run.result == "ok"]
        recent = sum(run.ended > end.began - 5 for run in done)
        is_missed = any(copy.at > end.ended for copy in history.copies)
        yield "reader ends", end.kind, min(len(done), 1), min(recent, 3), flow.start, is_missed
        is_fast = any(other.ended - one.ended < 4 for one, other in zip(done, done[2:], strict=False))
        yield "reader ends", end.kind, is_fast and done[0].ended > end.began - 5


def _of_relay(scenario, history, flow):
    sends = [send for send in scenario.sends if send.flow == flow.name and not send.is_rolled_back]
    for send in sends:
        if send.delay:
            yield "relay", "delay", send.delay, facts.is_calm(history, send.at, send.at + send.delay)
        published = min((each.at for each in history.copies_of(send.label)), default=send.at)
        for incident in history.happened(facts.DISTURBANCES, send.at + send.delay, published + 0.01):
            if incident.label == (send.label if incident.kind in facts.PUBLISH_FAULTS else None):
                yield "relay", incident.kind
        if published > send.at + 10 and {each.kind for each in history.incidents if each.began < published} == {
            "block"
        }:
            yield "relay", "only blocked", scenario.events[0].passes
    for one, other in combinations(sends, 2):
        for fault in history.befell(one.label, facts.PUBLISH_FAULTS, until=one.at + 1)[:1]:
            yield "relay", fault.kind, one.key == other.key and other.at - one.at < 1, _kind_of(flow)


def _of_senders(scenario, history):
    guarded = sorted(_kind_of(flow) for flow in scenario.flows if flow.is_idempotent or is_once(flow))
    yield "same ids", tuple(guarded[:2])
    for sent in history.sent:
        flow = scenario.flow_of(sent.label)
        yield "sent", _kind_of(flow), sent.result, flow.has_outbox
    for incident in history.incidents:
        for copy in history.copies_of(incident.label, incident.began, incident.ended + facts.SLACK_SECONDS)[:1]:
            yield incident.kind, _kind_of(scenario.flow_of(copy.label)) if copy.label.startswith("flow") else None


def _of_dead_letters(scenario, history):
    for letter in history.dead_letters:
        flow = scenario.flow_of(letter.label)
        yield "dead letter", _kind_of(flow), getattr(flow, "on_failure", None), letter.how
        yield "dead letter", _broker_of(scenario), letter.how
        if facts.keeps_places(flow) and letter.how in ("undecodable", "delivery_limit"):
            yield "halted", _kind_of(flow), flow.on_failure, letter.how
    for replay in history.replays:
        faults = history.happened({*facts.PUBLISH_FAULTS, "block"}, replay.began, replay.ended)
        asked, count = replay.asked, len(replay.waiting)
        yield "replay", asked.is_dry, asked.selects, min(count, 2), asked.has_rate
        yield from (("replay", each.kind, bool(asked.together)) for each in faults if asked.selects == "all")
        if not asked.is_dry and asked.selects != "none" and count > (asked.most or 1):
            yield "replay", asked.selects, asked.most, asked.together, asked.has_rate


# Jobs


def of_jobs(scenario, history):
    for label in history.labels():
        yield from _of_job(scenario, history, label)
        yield from _of_saga(scenario, history, label)
    yield from _of_workers(scenario, history)
    yield from _of_waits(scenario, history)
    for one, other in pairwise(history.turns):
        is_capped = bool(history.happened({"cap_groups"}, one.at, one.at))
        yield "turn", bool(one.group), one.group == other.group, min(len(one.waiting), 2), is_capped
    yield from _of_schedules(scenario, history)
    for one, other in pairwise(history.saga_calls):
        yield "saga", one.is_undo, one.has_failed, other.is_undo, other.step - one.step, one.fence == other.fence
    for each in history.enqueued:
        yield "enqueued", scenario.task_of(each.label).dedupe, each.was_new, history.state_of(each.job, each.began)


def _of_job(scenario, history, label):
    task, source, changes = scenario.task_of(label), scenario.source_of(label), history.changes_of(label)
    options = _options_of(task, _OF_TASKS) + _options_of(source, ("misfire", "may_overlap", "is_on_each_node"))
    options += [name for name, _ in _options_of(task, ("steps", "saga_steps", "has_growing_waits", "returns_none"))]
    options += [name for name, _ in _options_of(source, ("lock", "after", "after_end", "delay", "priority"))]
    for before, change in pairwise(changes):
        run = history.run_of(label, before.fence) if before.state == "running" else None
        step = before.state, change.call, change.reason or change.state
        yield step, run and (run.result, run.cancelled), min(change.attempt, 3)
        yield from ((option, step) for option in options)
        if before.state == "dead":
            is_named = any(event.kind == "requeue" and event.job in (None, label) for event in scenario.events)
            yield "requeued", before.reason == "dependency", is_named, bool(task.dedupe)
            yield "requeued", before.reason, changes[-1].reason, bool(task.saga_steps)
        if run and change.state == "pending" and not run.cancelled:
            yield "waits", task.has_growing_waits, change.attempt, run.result
        for incident in history.incidents:
            if incident.touches(before.at, change.at, before.process):
                yield incident.kind, before.state, change.reason or change.state, bool(task.saga_steps)
    for pair in combinations(options, 2):
        if "returns_none" in pair or "lock" in pair:
            yield pair, changes[-1].state
    if changes[-1].state == "duplicate":
        first = min(each.at for each in history.changes if each.state == "succeeded")
        yield "duplicate", task.returns_none, task.keeps_result, task.is_renamed, first < changes[0].at
    if isinstance(source, Job):
        states = [history.state_of(history.job_of(each), changes[0].at) for each in source.after]
        yield "dependencies", tuple(states), source.after_end


def _of_saga(scenario, history, label):
    if not (calls := history.saga_calls_of(label)):
        return
    task, undos, is_calm = scenario.task_of(label), [call for call in calls if call.is_undo], not scenario.events
    failed, has_undo_failed = {call.step for call in calls if call.has_failed}, any(call.has_failed for call in undos)
    steps, runs = {call.step for call in undos}, {call.fence for call in undos}
    if task.has_timeout:
        is_across = any(not call.is_undo and call.at < calls[0].at + 6 < call.ended for call in calls[1:])
        yield "undoing", "a step outlasts the timeout", is_across, task.is_timeout_of_call
    is_cut_off = any(call.answer is None and not call.is_undo for call in calls)
    yield "undoing", "in doubt", is_cut_off, history.changes_of(label)[-1].reason, has_undo_failed
    yield "undoing", "failed steps", min(len(failed), 2), task.attempts
    if task.has_timeout and undos and calls[0].at + 5 < undos[0].at:
        yield "undoing", "at the timeout", scenario.source_of(label).trouble is None, is_calm
    yield "undoing", history.changes_of(label)[-1].reason, has_undo_failed, min(len(runs), 2), len(steps) > 1
    yield "undoing", min(len(steps), 2), has_undo_failed, min(len(runs), 2)
    yield "saga", task.has_timeout, calls[-1].at - calls[0].at > 5, task.attempts > 1, has_undo_failed, is_calm
    yield "saga", max({calls[0].step, *failed}) > 0, min(task.attempts, 2), is_calm


def _of_waits(scenario, history):
    for note in history.waits:
        task, end = scenario.task_of(note.label), history.end_of(note.label, note.fence)
        kind = task.named_waits[note.name], note.kind, note.value == "timeout"
        yield "wait", kind, bool(task.saga_steps), end and (end.call, end.reason or end.state)
    for signal in history.signals:
        notes = [each for each in history.waits if (each.label, each.name) == (signal.label, signal.name)]
        last = next((each.kind for each in reversed(notes) if each.at < signal.at), None)
        yield "signal", signal.result, signal.value == "timeout", last, history.state_of(signal.label, signal.at)


def _of_workers(scenario, history):
    for run in history.runs:
        losses = [each for each in history.happened({"lease_lost"}, run.began, run.ended) if each.label == run.label]
        source, task = scenario.source_of(run.label), scenario.task_of(run.label)
        if losses and run.ended - run.began < source.work_seconds - 1:
            yield "loses its lease", bool(task.steps), task.retry_after_crash
            yield "loses its lease", not history.happened({"stop"}, run.began, run.ended)
    for one, other in pairwise(history.starts()):
        priorities = [getattr(scenario.source_of(each.label), "priority", 0) for each in (one, other)]
        has_waited = history.changes_of(other.label)[0].at < one.at - 1
        yield "order", *priorities, has_waited, scenario.concurrency == 1, bool(scenario.events)


def _of_schedules(scenario, history):
    for each in history.occurrences:
        schedule, is_late = scenario.source_of(each.schedule), each.recorded - each.due > 5
        yield "occurrence", each.outcome, schedule.misfire, schedule.may_overlap, is_late, each.count > 1
        if each.outcome == "missed" and not history.happened({"clock_ahead", "clock_back"}):
            yield "occurrence", schedule.misfire, schedule.may_overlap
        yield "occurrence", each.outcome, schedule.misfire, schedule.has_window and each.recorded - each.due > 12
        yield each.outcome, schedule.is_on_each_node, bool(schedule.new_every and history.happened({"new_build"}))
