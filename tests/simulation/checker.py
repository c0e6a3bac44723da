"""The rules. Each reads only the scenario and the history, and quotes the sentences of the manual that it checks.

An exception to a rule is allowed only if the manual states it as a limit.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from itertools import combinations

from tests.simulation.scenario import Ordered, Pipeline, is_once, is_pulled

DEATHS = {"kill", "crash"}
LOST_DELIVERIES = {*DEATHS, "forced_stop", "cut", "broker_restart", "expire_leases"}
"""After these, the broker delivers a message again although its handler has begun."""
DOUBTS = {"lost_confirm", "slow_confirm", "slow_ack", "failed_ack"}
"""After these, a message can exist twice."""
FAILED_PUBLISHES = {"lost_confirm", "refused_confirm", "slow_confirm", "block", "broker_restart", "cut"}

MAX_DELIVERIES = 15
RABBITMQ_DELIVERY_LIMIT = 20
TRIAL_SECONDS = 30
RECORD_SECONDS = 1
"""Longest time from the end of a handler to the record of its success, if nothing fails."""
RECOVERY_SECONDS = 35
"""Longest pause of acemq before it tries again to connect or to publish."""


@dataclass(frozen=True)
class Violation:
    rule: int
    text: str

    def __str__(self):
        return f"rule {self.rule}: {self.text}"


def check(scenario, history):
    """Return what the history violates."""
    return [Violation(number, text) for number, rule in RULES.items() for text in rule(scenario, history)]


def nothing_is_lost(scenario, history):
    """Each confirmed message was handled, is dead-lettered or parked with a true reason, or still waits.

    patterns/pipeline.md: "Each step handles a message at least once."
    patterns/outbox.md: "A message is published at least once if its transaction was committed"
    patterns/outbox.md: "Otherwise it is not published."
    patterns/replay.md: "A message leaves the source after the broker has confirmed its copy in the target."
    patterns/delayed-messages.md: "The message is delivered at least once, at its time, while a scheduler is open."
    """
    kept = {label for label, _ in history.waiting} | {each.label for each in history.dead_letters if each.is_final}
    for sent in history.confirmed():
        is_there = sent.label in kept or _is_handled(scenario, history, sent)
        if not is_there and not _is_past_brokers_limit(scenario, history):
            yield f"{sent.label} was confirmed, and is neither handled nor in a queue"
    for letter in history.dead_letters:
        results = {run.result for run in history.runs_of(letter.label, letter.stage)}
        needed = {"rejected": {"reject"}, "parked": {"park"}, "fatal": {"fatal"}}.get(letter.how)
        if needed and not needed & results:
            yield f"{letter.label} is in {letter.queue} as {letter.how}, which its handler never said"
    for run in history.runs:
        tries = [sent for sent in history.sent_of(run.label) if sent.result != "refused"]
        early = 1.5 if _passes_delay_queues(scenario, run.label) else 0.001  # an outbox keeps milliseconds
        if not tries:
            yield f"{run.label} was handled although it was refused or rolled back"
        elif run.began < tries[0].at + scenario.send_of(run.label).delay - early:
            yield f"{run.label} was handled before its delay had passed"
    for label in sorted(set(history.announced) - set(history.committed)):
        yield f"{label} was announced by a transaction that was rolled back"
    for label in sorted(set(history.committed) - set(history.announced) - kept):
        yield f"{label} was committed, and its announcement is lost"


def _is_handled(scenario, history, sent):
    if is_once(scenario.flow_of(sent.label)):
        return sent.label in history.committed
    # If a sender tried again after a deploy, either route may have been taken.
    ends = {each.route for each in history.sent_of(sent.label)}
    return any(run.result == "ok" and _route_so_far(run) in ends for run in history.runs_of(sent.label))


def _is_past_brokers_limit(scenario, history):
    """Whether a message can have had the 20 deliveries of RabbitMQ 4, and no copy was accepted at the last three."""
    # transports/rabbitmq.md: "If it can publish no copy at all, the broker's rule applies."
    returns = history.happened({"stop", *LOST_DELIVERIES}) if scenario.broker == "rabbitmq4" else []
    refusals = {"refused_confirm", "block"}
    without_copy = [each for each in returns if history.happened(refusals, each.began - RECORD_SECONDS, each.ended)]
    return len(returns) >= RABBITMQ_DELIVERY_LIMIT and len(without_copy) >= 3


def _route_so_far(run):
    return (*run.passed, run.step) if run.step else ()


def repeats_are_explained(scenario, history):
    """A message is handled again only if an event explains it. With idempotency, only a death before the record does.

    guide/consuming.md: "A message can arrive twice: a process died between the work and the acknowledgement"
    patterns/idempotency.md: "With `once`, the changes in the database are made once for each key"
    patterns/idempotency.md: "With `idempotency=`, one handler runs at a time for each key."
    patterns/idempotency.md: "After a confirmed success, it does not run again"
    patterns/pipeline.md: "A step does not run again because its result could not be sent."
    """
    for label, count in Counter(history.committed).items():
        if count > 1 and _keeps_its_id(scenario, label):
            yield f"{label} was committed {count} times"
    for first, second in _pairs(history.runs, lambda run: (run.label, run.passed, run.step)):
        flow = scenario.flow_of(first.label)
        is_guarded = flow.is_idempotent and _keeps_its_id(scenario, first.label)
        # patterns/pipeline.md: "it and the steps after it run again, also with `idempotency`"
        if _operator_did("rewind", history, first.label, second.began):
            continue
        if is_guarded and second.began < first.ended:
            yield f"{first.label} was in two handlers at once at {second.began:.3f}, in spite of idempotency"
        elif first.result != "ok" or is_once(flow):
            continue
        elif is_guarded and not _record_may_be_missing(scenario, flow, history, first):
            yield f"{first.label} succeeded, and ran again at {second.began:.3f} in spite of idempotency"
        elif not is_guarded and not _may_arrive_twice(flow, history, first.label, second.began):
            yield f"{first.label} succeeded, and ran again at {second.began:.3f} without a cause"


def _keeps_its_id(scenario, label):
    # patterns/delayed-messages.md: "On RabbitMQ, the delivered message has a new id"
    return not (_passes_delay_queues(scenario, label) and scenario.send_of(label).delay)


def _passes_delay_queues(scenario, label):
    return scenario.is_rabbitmq and not scenario.flow_of(label).has_outbox


def _record_may_be_missing(scenario, flow, history, run):
    recorded, interruptions = run.ended + RECORD_SECONDS, {*DEATHS, "forced_stop"}
    # patterns/pipeline.md: "Until the next queue has a result, only the process has it."
    if isinstance(flow, Pipeline):
        # patterns/pipeline.md: "If the process crashes in that time, loses its lease,"
        interruptions |= {"expire_leases", "broker_restart"} if scenario.broker == "aws" else {"expire_leases"}
        for incident in history.incidents:
            if incident.kind in FAILED_PUBLISHES and incident.touches(run.ended - RECOVERY_SECONDS, recorded):
                recorded = max(recorded, incident.ended + RECOVERY_SECONDS)
    # patterns/idempotency.md: "A claim cannot be confirmed after success."
    is_interrupted = history.happened(interruptions, run.ended, recorded, run.process)
    return is_interrupted or history.happened({"store_away"}, run.began, recorded)


def _may_arrive_twice(flow, history, label, until):
    tries = history.sent_of(label)
    causes = LOST_DELIVERIES | DOUBTS
    if flow.has_outbox:
        causes |= {"store_away"}
    return any(sent.result == "unknown" for sent in tries) or history.happened(causes, tries[0].at, until)


def order_is_kept(scenario, history):
    """Messages of one key are applied in order and never two at once. None passes a halted one without an operator.

    patterns/ordered.md: "Messages with the same key succeed in the order in which the broker received them."
    patterns/ordered.md: "a failed message halts its partition until an operator decides."
    patterns/ordered.md: "Two handlers of one partition do not run at the same time"
    patterns/outbox.md: "Messages with the same key keep the order of their commits."
    """
    ordered = [sent for sent in history.confirmed() if sent.partition is not None]

    def sequence_of(sent):
        flow = scenario.flow_of(sent.label)
        return flow.name, scenario.send_of(sent.label).key if flow.has_outbox else sent.partition

    for earlier, later in _pairs(ordered, sequence_of):
        runs = history.runs_of(later.label)
        if runs and not _has_left(scenario, history, earlier.label, runs[0].began):
            yield f"{later.label} passed {earlier.label} at {runs[0].began:.3f}"
    partitions = {sent.label: (scenario.flow_of(sent.label).name, sent.partition) for sent in ordered}
    runs = [run for run in history.runs if run.label in partitions]
    for first, second in _pairs(runs, lambda run: partitions[run.label]):
        # patterns/ordered.md: "Handlers can overlap after a lost connection."
        losses = history.happened(LOST_DELIVERIES, first.began - RECORD_SECONDS, second.began, first.process)
        if second.began < first.ended and not losses:
            yield f"{first.label} and {second.label} were handled at the same time at {second.began:.3f}"


def _has_left(scenario, history, label, by):
    """Whether a message had given up its place in the partition by this time."""
    if any(run.result in ("ok", "reject", "park") and run.ended <= by for run in history.runs_of(label)):
        return True
    if all(run.began < by for run in history.runs_of(label)) and _is_past_brokers_limit(scenario, history):
        return True
    if scenario.flow_of(label).on_failure == "SKIP":
        return any(letter.label == label for letter in history.dead_letters)
    return _operator_did("skip", history, label, by)


def routes_are_followed(scenario, history):
    """A run passes each step of its route in order, and skips none.

    patterns/pipeline.md: "A run passes each step of its route in order, and skips none."
    patterns/pipeline.md: "Messages keep the route they were sent with."
    patterns/pipeline.md: "runs only these steps, in this order."
    """
    for run in history.runs:
        if run.step:
            routes = [sent.route for sent in history.sent_of(run.label)]
            if not any(route[: run.stage + 1] == _route_so_far(run) for route in routes):
                yield f"{run.label} took the steps {_route_so_far(run)}, and its route is {routes[-1]}"
            if run.is_rewound and not _operator_did("rewind", history, run.label, run.began):
                yield f"{run.label} went back to the step {run.step}"


def good_messages_are_not_dead_lettered(scenario, history):
    """A message is never dead-lettered for the fault of another, or for a stop.

    guide/retries.md: "After the last attempt, the message goes to the dead-letter queue"
    guide/retries.md: "Pauses, stops and lost connections make no dead letter, unless the handler never ends."
    guide/retries.md: "So the consumer finds out which one is at fault"
    """
    for letter in history.dead_letters:
        if letter.how in ("rejected", "parked", "fatal"):
            continue  # the first rule checks these
        if letter.how == "delivery_limit" and any(run.result == "crash" for run in history.runs_of(letter.label)):
            continue  # its own fault, also at a step before: the crash can come before that one's acknowledgement
        if letter.how is None and _is_past_brokers_limit(scenario, history):
            continue  # the broker has moved it
        runs = [run for run in history.runs_of(letter.label, letter.stage) if run.began < letter.seen]
        is_deserved = {"exhausted": _has_failed, "delivery_limit": _never_ends}.get(letter.how)
        if is_deserved and is_deserved(scenario.flow_of(letter.label), history, runs):
            continue
        if not _operator_did("skip", history, letter.label, letter.seen):
            yield f"{letter.label} is in {letter.queue} as {letter.how} after the runs {dict(_results(runs))}"


def _results(runs):
    return Counter(run.result for run in runs)


def _has_failed(flow, history, runs):
    # patterns/idempotency.md: "A database that is away fails the attempt"
    # patterns/idempotency.md: "That wait counts towards `handler_timeout`."
    if is_once(flow) and (flow.has_timeout or history.happened({"store_away"})):
        return True
    return sum(run.result in ("fail", "timeout") for run in runs) >= flow.attempts


def _never_ends(flow, history, runs):
    """Whether the message had its last three deliveries, in which it runs alone, and no handler ended in them."""
    results = _results(runs)
    if isinstance(flow, Ordered):
        # patterns/ordered.md: "A crash counts for the first message of each partition"
        # patterns/ordered.md: "fetched messages behind it collect deliveries, too"
        # patterns/ordered.md: "After a crash, earlier lost connections count as crashes, too."
        losses = LOST_DELIVERIES if history.happened(DEATHS) else ()
        restarts = {"stop", *LOST_DELIVERIES} if flow.prefetch > 1 else losses
        if len(history.happened(restarts)) >= MAX_DELIVERIES:
            return True
    # guide/retries.md: "a second one or a duplicate then crashes the process during its test"
    crashed = Counter(run.label for run in history.runs if run.result == "crash")
    was_cut_off = results["killed"] or (isinstance(flow, Pipeline) and results["ok"])  # while it sent its result
    if was_cut_off and (len(crashed) > 1 or crashed.total() > MAX_DELIVERIES):
        return True
    # guide/retries.md: "It runs alone for longer than 30 s"
    if any(run.result == "killed" and run.ended - run.began >= TRIAL_SECONDS for run in runs):
        return True
    # guide/retries.md: "Crashes and lost leases in that time count for good messages, too."
    # guide/retries.md: "It runs alone for longer than 30 s, as with an idempotency store that does not answer."
    outages = {"block", "refused_confirm", *(["store_away"] if flow.is_idempotent else [])}
    losses = history.happened({"crash", "expire_leases"})
    if sum(bool(history.happened(outages, loss.began - RECORD_SECONDS, loss.began)) for loss in losses) >= 3:
        return True
    # A stop without any time can end a delivery between the idempotency claim and the handler.
    cut_short = [each for each in history.incidents if each.kind == "kill" or each.limit == 0]
    return len(cut_short) + results["cancelled"] + results["release"] >= 3


def everything_ends(scenario, history):
    """When the events end, everything is finished within a bound. Then no task, thread, lease or claim is left.

    guide/consuming.md: "It stops fetching, waits for running handlers, cancels those that exceed the time limit"
    patterns/pipeline.md: "A stop drains all steps at once, so each running step has the whole time limit."
    patterns/idempotency.md: "Success confirms the claim, everything else releases it."
    """
    for stop in history.happened({"forced_stop"}):
        for run in history.runs:
            is_cancelled = run.result == "cancelled" and stop.touches(run.ended, run.ended, run.process)
            if is_cancelled and _had_a_right_to_finish(scenario.flow_of(run.label), history, run, stop):
                yield f"{run.label} was cancelled after {run.ended - run.began:.1f} s by a stop of {stop.limit} s"
    for label, place in history.waiting:
        yield f"{label} still waits in {place}"
    yield from history.leftovers
    yield from history.errors


def _had_a_right_to_finish(flow, history, run, stop):
    # The program cancels its own readers. With `once`, a handler may have waited for its transaction first.
    if is_pulled(flow) or is_once(flow) or history.happened({"store_away", "expire_leases"}, until=run.ended):
        return False
    return run.ended - run.began < stop.limit - RECORD_SECONDS / 2


def _operator_did(kind, history, label, by):
    return any(each.label == label for each in history.happened({kind}, until=by))


def _pairs(entries, group_of):
    """Yield each pair of entries of one group, the earlier entry first."""
    groups = defaultdict(list)
    for entry in entries:
        groups[group_of(entry)].append(entry)
    for group in groups.values():
        yield from combinations(group, 2)


RULES = {
    1: nothing_is_lost,
    2: repeats_are_explained,
    3: order_is_kept,
    4: routes_are_followed,
    5: good_messages_are_not_dead_lettered,
    6: everything_ends,
}
