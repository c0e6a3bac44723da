"""What the history says about one message. Several rules need these facts."""

from collections import defaultdict
from itertools import combinations

from tests.simulation.scenario import (
    ASKED_SECONDS,
    CLAIM_SECONDS,
    MAX_AGE_SECONDS,
    Ordered,
    Pipeline,
    Queue,
    Stream,
    is_once,
    keeps_places,
    retries_halts,
)

DEATHS = {"kill", "crash"}
ENDS = {*DEATHS, "forced_stop"}
"""After these, a process has not finished its work."""
STOPS = {"stop", "forced_stop"}
DISCONNECTS = {"cut", "broker_restart"}
DATABASE_FAULTS = {"store_away", "lost_commit"}
PUBLISH_FAULTS = {"lost_confirm", "refused_confirm", "slow_confirm"}
SETTLE_FAULTS = {"slow_ack", "failed_ack"}
DISTURBANCES = {*ENDS, *STOPS, *DISCONNECTS, *DATABASE_FAULTS, *PUBLISH_FAULTS, *SETTLE_FAULTS}
DISTURBANCES |= {"block", "freeze", "pause", "lease_ends", "failed_renewal"}

SLACK_SECONDS = 0.15
"""Time of some turns of the event loops, and of a few calls to a store."""
RECOVERY_SECONDS = 35
"""Longest pause of acemq before it tries again to connect or to publish."""
RELAY_LEASE_SECONDS = 30

DEAD_LETTER_QUEUES = {
    **dict.fromkeys(("exhausted", "too_old", "fatal", "rejected", "delivery_limit", "expired"), ".dlq"),
    **dict.fromkeys(("parked", "undecodable"), ".parked"),
}
"""By `failure.how`."""

_VERDICTS = {
    **dict.fromkeys(("ok", "end"), "ok"),
    **dict.fromkeys(("fatal", "excepted", "bad_answer", "own_commit"), "fatal"),
    **dict.fromkeys(("fail", "timeout", "retry_later", "refused_commit"), "retry"),
    "reject": "rejected",
    "park": "parked",
    "release": "released",
    "in_progress": "in_progress",
}


def verdict_of(scenario, history, run):
    """Return what the manual makes of a run: `ok`, `retry`, `released`, `in_progress` or a `failure.how`.

    `None`: the run has no result.
    """
    flow, verdict = scenario.flow_of(run.label), _VERDICTS.get(run.result)
    # streams.md: "does the same at once, with `StreamRetryError`"
    if isinstance(flow, Stream) and run.result in ("retry_later", "release", "in_progress"):
        return "fatal"
    if is_once(flow) and _has_lost_transaction(history, run):
        # failures.md: "only a second lost connection counts as a failed attempt."
        runs = [each for each in history.runs_in(history.delivery_of(run)) if each.began <= run.began]
        verdict = "retry" if sum(_has_lost_transaction(history, each) for each in runs) > 1 else None
    if verdict != "retry" or (isinstance(flow, Ordered) and flow.on_failure == "RETRY_IN_PLACE"):
        return verdict
    if run.attempt >= flow.attempts:
        return "exhausted"
    # dead-letters.md: "After a replay, the age for `give_up_after` counts anew."
    age = run.ended - max(run.first_seen, run.replayed_at)
    return "too_old" if flow.has_max_age and age >= MAX_AGE_SECONDS else "retry"


def _has_lost_transaction(history, run):
    if run.result == "refused_commit":  # A database that is away cannot refuse the commit.
        return bool(history.happened({"store_away"}, run.ended, run.ended))
    return run.result == "database_lost" or (run.result == "ok" and not run.is_committed)


def halts(flow, verdict):
    """Whether the message keeps its place until an operator decides."""
    return keeps_places(flow) and flow.on_failure != "SKIP" and verdict in ("exhausted", "fatal", "undecodable")


def is_tried_again(flow, verdict):
    """Whether a failure is followed by the next attempt, without an operator."""
    return verdict == "retry" or (verdict == "exhausted" and retries_halts(flow))


def wait_after(flow, run):
    """Return the shortest and the longest time from the end of a run to the next one of its message."""
    if retries_halts(flow) and run.attempt >= flow.attempts and _VERDICTS.get(run.result) == "retry":
        # ordered.md: "with pauses that grow from 5 to 40 s"
        seconds = min(5 * 2 ** (run.attempt - flow.attempts), 40)
    elif run.result in ("retry_later", "in_progress"):
        seconds = ASKED_SECONDS
    elif run.result == "release":
        # partitions.md: "and 1 s after `Ack.release()`"
        return (1, 1) if keeps_places(flow) else (0, 0)
    else:
        seconds = flow.wait_after(run.attempt)
    jitter = 0.2 if flow.backoff in ("exponential", "default") and run.result != "in_progress" else 0
    return seconds * (1 - jitter), seconds * (1 + jitter)


def route_so_far(run):
    return (*run.passed, run.step) if run.step else ()


def has_next_step(history, run):
    """Whether the result of a run must be sent on."""
    routes = {sent.route for sent in history.sent_of(run.label) if sent.result != "refused"}
    return bool(run.step) and run.result == "ok" and route_so_far(run) not in routes


def passes_delay_queues(scenario, label):
    return scenario.is_rabbitmq and not scenario.flow_of(label).has_outbox


def is_guarded(scenario, label):
    flow = scenario.flow_of(label)
    return flow.is_idempotent or is_once(flow)


def concurrency_of(flow):
    return (flow.concurrency or 1) if isinstance(flow, Queue | Pipeline | Ordered) else 1


def is_dead_letter_queue(queue):
    return queue.endswith((".dlq", ".parked"))


def deliveries_in(scenario, history):
    """Return the deliveries of the scenario's messages, with their flows."""
    labels = {send.label for send in scenario.sends}
    return [(each, scenario.flow_of(each.label)) for each in history.deliveries if each.label in labels]


def was_cut_short(history, delivery):
    """Whether the broker has taken a delivery back, or its process has ended before it was done."""
    ends = history.happened(ENDS, delivery.ended - SLACK_SECONDS, delivery.ended + SLACK_SECONDS, delivery.process)
    if delivery.end != "acknowledged" or not ends:
        return delivery.is_lost or bool(ends)
    # A stop may return a message as a copy, to set its count back.
    copies = history.copies_of(delivery.label, ends[0].began, delivery.ended, delivery.process)
    return any(each.queue == delivery.queue for each in copies)


def may_exist_twice(scenario, history, label, until):
    """Whether something has befallen this message that lets it, or the work on it, come twice."""
    # consuming.md: "a sender could not tell whether its publish had arrived and sent it again"
    if sum(sent.result != "refused" for sent in history.sent_of(label)) > 1 and not scenario.flow_of(label).has_outbox:
        return True
    # retries.md: "If the copy is not confirmed, the original goes back to its queue unchanged."
    if history.befell(label, {"lost_confirm"}, until=until):
        return True
    # consuming.md: "a process died between the work and the acknowledgement"
    for delivery in history.deliveries_of(label, until):
        has_effect = history.runs_in(delivery) or history.copies_of(label, delivery.began, until, delivery.process)
        is_unsettled = was_cut_short(history, delivery) or (
            delivery.end == "returned" and history.befell(label, SETTLE_FAULTS, delivery.began, delivery.ended)
        )
        if has_effect and is_unsettled and delivery.ended <= until:
            return True
    return scenario.flow_of(label).has_outbox and _may_be_unmarked(scenario, history, label, until)


def _may_be_unmarked(scenario, history, label, until):
    """Whether something has kept the relay from marking this message after it had published it."""
    # outbox.md: "If a relay or PostgreSQL crashes, the last batch can arrive twice."
    # outbox.md: "A message is published at least once if its transaction was committed"
    first = history.copies_of(label)[0]
    if history.happened({*ENDS, *DATABASE_FAULTS}, first.at, until, first.process):
        return True
    # idempotency.md: "On SQLite, writers wait for each other"
    # outbox.md: "unless one was suspended for longer than its lease"
    writers = [run for run in history.runs if is_once(scenario.flow_of(run.label))]
    locked = sum(max(min(run.ended, first.at + RELAY_LEASE_SECONDS) - max(run.began, first.at), 0) for run in writers)
    return locked > RELAY_LEASE_SECONDS / 2


def may_have_lost_claim(flow, history, run, until):
    # failures.md: "If the claim is lost while the handler runs, the handler is cancelled"
    is_old_enough = until - run.began >= CLAIM_SECONDS - SLACK_SECONDS
    return flow.is_idempotent and is_old_enough and bool(history.happened({"store_away"}, run.began, until))


def was_sent_back(history, label, since, until):
    """Whether an operator has taken this message from a dead-letter queue in this time."""
    for read in [each for each in history.deliveries_of(label, until) if is_dead_letter_queue(each.queue)]:
        copies = history.copies_of(label, max(since, read.began), min(until, read.ended), read.process)
        if any(not is_dead_letter_queue(each.queue) for each in copies):
            return True
    return False


def is_calm(history, since, until):
    """Whether no event can have delayed anything in this time. Only upper bounds on times depend on this."""
    return not history.happened(DISTURBANCES, since - RECOVERY_SECONDS, until)


def pairs(entries, group_of):
    """Yield each pair of entries of one group, the earlier entry first."""
    for group in groups(entries, group_of).values():
        yield from combinations(group, 2)


def groups(entries, group_of):
    found = defaultdict(list)
    for entry in entries:
        found[group_of(entry)].append(entry)
    return found
