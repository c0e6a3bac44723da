"""When handlers start, and when they are cancelled."""

from itertools import pairwise

from tests.simulation import scenario as times
from tests.simulation.rules import facts
from tests.simulation.rules.facts import SLACK_SECONDS
from tests.simulation.scenario import Pipeline, Stream, is_batched, is_once, is_pulled, keeps_places

MAX_IDLE_SECONDS = 1


def limits_of_consumers_hold(scenario, history):
    """A consumer keeps to its concurrency, prefetch and batch size, and starts nothing while it pauses or stops.

    consuming.md: "`concurrency` is the number of handlers that run at once."
    consuming.md: "limits the messages that a consumer has received and not settled"
    consuming.md: "a consumer starts no handlers and fetches no messages until you call `resume()`"
    consuming.md: "It stops fetching, waits for running handlers"
    scaling.md: "A batch ends at `most` messages"
    """
    for (process, queue), runs in _runs_by_consumer(history).items():
        flow = scenario.flow_of(runs[0].label)
        rivals = runs
        if times.runs_keys_at_once(flow):
            rivals = [run for run in history.runs if run.process == process and scenario.flow_of(run.label) is flow]
        for run in runs:
            if len(_running(rivals, run.began)) > facts.concurrency_of(flow):
                yield f"{run.label} exceeds the concurrency of {queue} at {run.began:.3f}"
            if run.batch is not None and sum(each.batch == run.batch for each in runs) > times.BATCH_SIZE:
                yield f"{run.label} is in too large a batch at {run.began:.3f}"
            if is_once(flow) or (is_pulled(flow) and flow.reader == "pull"):
                continue  # with `once`, a handler begins when it has got its transaction
            kinds = facts.STOPS if isinstance(flow, Pipeline | Stream) else {"pause", *facts.STOPS}
            for incident in history.happened(kinds, run.began, run.began, process):
                is_resumed = any(
                    incident.began < each.ended < run.began for each in history.happened({"pause"}, process=process)
                )
                if run.began > incident.began + SLACK_SECONDS and not (incident.kind == "pause" and is_resumed):
                    yield f"{run.label} starts at {run.began:.3f}, during the {incident.kind} of {process}"
    consumed = [
        (each, flow) for each, flow in facts.deliveries_in(scenario, history) if each.queue.startswith(flow.name)
    ]
    for (_, queue), held in facts.groups(consumed, lambda pair: (pair[0].process, pair[0].queue)).items():
        if (flow := held[0][1]).has_default_prefetch:
            continue
        if facts.is_dead_letter_queue(queue) or queue.endswith(".head") or isinstance(flow, Stream):
            continue
        for delivery, _ in held:
            beside = [each for each, _ in held if each.began <= delivery.began < each.ended and each.end != "lease"]
            if len(beside) > _prefetch_of(flow):
                yield f"{delivery.label} exceeds the prefetch of {queue} at {delivery.began:.3f}"


def _prefetch_of(flow):
    return max(flow.prefetch, facts.concurrency_of(flow) * (times.BATCH_SIZE if is_batched(flow) else 1))


def _runs_by_consumer(history):
    return facts.groups(history.runs, lambda run: (run.process, history.delivery_of(run).queue.removesuffix(".head")))


def _running(runs, at):
    """Return the calls of the handler at a moment. A batch is one call."""
    return {id(run) if run.batch is None else run.batch for run in runs if run.began <= at < run.ended}


def no_message_waits_for_a_free_handler(scenario, history):
    """A fetched message starts as soon as a handler is free. Only a suspect of a crash runs alone, and stops make none.

    consuming.md: "calls the handler for each message of a queue, several at a time"
    retries.md: "the message stays unacknowledged and does not occupy a handler"
    retries.md: "Pauses and stops do not count toward these 15 deliveries, even if a stop cancels the handler"
    """
    for (process, _), runs in _runs_by_consumer(history).items():
        flow = scenario.flow_of(runs[0].label)
        if keeps_places(flow) or is_pulled(flow) or is_once(flow):
            continue
        for run in runs:
            fetched = history.delivery_of(run).began
            allowed = MAX_IDLE_SECONDS + (times.BATCH_SECONDS if is_batched(flow) else 0)
            idle = _longest_idle_time(runs, flow.concurrency, fetched, run.began)
            if idle > allowed and not _is_held_up(history, process, fetched, run.began):
                yield f"{run.label} waits beside a free handler of {process} for {idle:.1f} s, until {run.began:.3f}"


def _longest_idle_time(runs, concurrency, since, until):
    changes = (at for run in runs for at in (run.began, run.ended) if since < at < until)
    spans = pairwise(sorted({since, until, *changes}))
    return max((end - at for at, end in spans if len(_running(runs, at)) < concurrency), default=0)


def _is_held_up(history, process, since, until):
    hindrances = {"pause", "store_away", "block", "slow_ack", *facts.PUBLISH_FAULTS, *facts.DISCONNECTS}
    if history.happened(hindrances, since - facts.RECOVERY_SECONDS, until, process):
        return True
    own = (each for each in history.deliveries if each.process == process)
    return any(_may_be_suspect(history, each) for each in own if each.began <= until and each.ended >= since)


def _may_be_suspect(history, delivery):
    # retries.md: "A crash counts as a delivery for every fetched message."
    for each in history.deliveries_of(delivery.label, delivery.began):
        if each.is_lost or any(run.result == "release" for run in history.runs_in(each)):
            return True
        # retries.md: "If the copy is not confirmed, the original goes back to its queue unchanged."
        faults = history.befell(each.label, {*facts.PUBLISH_FAULTS, *facts.SETTLE_FAULTS}, each.began, each.ended)
        if each.end in ("requeued", "returned") and (faults or history.happened({"block"}, each.began, each.ended)):
            return True
    return False


def cancellations_have_a_cause(scenario, history):
    """A handler is cancelled at its time limit, at the limit of a stop, and with its lease or claim; never otherwise.

    consuming.md: "`handler_timeout=` cancels a handler that runs too long."
    consuming.md: "cancels those that exceed the time limit"
    pipeline.md: "A stop drains all steps at once, so each running step has the whole time limit."
    failures.md: "If the claim is lost while the handler runs, the handler is cancelled"
    databases.md: "its handlers are cancelled, and their results are ignored"
    failures.md: "and is renewed while the handler runs"
    """
    for key, end in history.expired_claims:
        if not history.happened({"store_away"}, end - times.CLAIM_SECONDS, end):
            yield f"the claim {key} has expired at {end:.3f}, although the store was there"
    for run in history.runs:
        flow, delivery = scenario.flow_of(run.label), history.delivery_of(run)
        what = f"{run.label} runs from {run.began:.3f} to {run.ended:.3f}"
        if flow.has_timeout and run.ended - run.began > times.TIMEOUT_SECONDS + SLACK_SECONDS:
            yield f"{what}, beyond its time limit"
        if run.result == "cancelled" and not _may_be_cancelled(flow, history, run):
            yield f"{what}, and is cancelled without a cause"
        is_told = not history.happened(facts.DISCONNECTS, delivery.began, run.ended, run.process)
        # The handler of a batch goes on for its other messages.
        has_lost_lease = delivery.end == "lease" and is_told and not (is_pulled(flow) or is_batched(flow))
        if has_lost_lease and run.ended > max(delivery.ended, run.began) + SLACK_SECONDS:
            yield f"{what}, although it has lost its lease at {delivery.ended:.3f}"
        for outage in history.happened({"store_away"}, run.began, run.ended) if flow.is_idempotent else ():
            if min(run.ended, outage.ended) - max(run.began, outage.began) > times.CLAIM_SECONDS + SLACK_SECONDS:
                yield f"{what}, although its claim has expired"


def _may_be_cancelled(flow, history, run):
    for stop in history.happened(facts.STOPS, run.ended, run.ended, run.process):
        if is_pulled(flow) or run.ended >= stop.began + stop.limit - SLACK_SECONDS:  # the program cancels its readers
            return True
    beside = [each for each in history.runs if each is run or (run.batch is not None and each.batch == run.batch)]
    deliveries = [history.delivery_of(each) for each in beside]
    # A process that cannot renew a lease gives it up a little before the broker does.
    if any(each.end == "lease" and each.ended <= run.ended + 1 for each in deliveries):
        return True
    return facts.may_have_lost_claim(flow, history, run, run.ended)


def everything_ends(scenario, history):
    """When the events end, everything is finished within a bound. Then no task, thread, lease or claim is left.

    consuming.md: "returns all other messages to the queue"
    failures.md: "Success confirms the claim, and every other outcome releases it."
    """
    for label, place in history.waiting:
        yield f"{label} still waits in {place}"
    yield from history.leftovers
    yield from history.errors
