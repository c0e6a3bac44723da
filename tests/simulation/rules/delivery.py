"""Each message arrives: at least once, unchanged, at its time, and twice only for a cause."""

from itertools import pairwise

from tests.simulation.memory.database import BUSY_POLL_SECONDS
from tests.simulation.rules import facts
from tests.simulation.rules.facts import DATABASE_FAULTS, ENDS, SLACK_SECONDS
from tests.simulation.scenario import RELAY_SECONDS, Stream, is_once

RECORD_SECONDS = 1
"""Longest time from the end of a handler to the record of its success, if nothing fails."""


def nothing_is_lost(scenario, history):
    """Each confirmed message was handled, is dead-lettered or parked, or still waits.

    pipeline.md: "Each step handles a message at least once."
    outbox.md: "A message is published at least once if its transaction was committed"
    outbox.md: "Otherwise it is not published."
    dead-letters.md: "A message leaves the source after the broker has confirmed its copy in the target."
    delayed-messages.md: "The message is delivered at least once, at its time, while an `App` or a scheduler runs."
    """
    kept = {label for label, _ in history.waiting} | {each.label for each in history.dead_letters if each.is_final}
    for label in dict.fromkeys(sent.label for sent in history.confirmed()):
        if (
            label not in kept
            and not _is_handled(scenario, history, label)
            and not _may_be_gone(scenario, history, label)
        ):
            yield f"{label} was confirmed, and is neither handled nor in a queue"
    for send in scenario.sends:
        if history.copies_of(send.label) and all(sent.result == "refused" for sent in history.sent_of(send.label)):
            yield f"{send.label} was published although it was refused or rolled back"


def _is_handled(scenario, history, label):
    runs = [run for run in history.runs_of(label) if facts.verdict_of(scenario, history, run) == "ok"]
    return any(not facts.has_next_step(history, run) for run in runs)


def _may_be_gone(scenario, history, label):
    if isinstance(flow := scenario.flow_of(label), Stream):
        # streams.md: "the reader passes it without a copy"
        # streams.md: "`start=` is `From.next()` by default"
        opened = history.befell(flow.name, {"reader_is_open"})[0].began
        is_older = flow.start == "next" and history.copies_of(label)[0].at < opened
        return is_older or bool(history.befell(label, {"skip"}))
    return is_past_brokers_limit(history, label)


def is_past_brokers_limit(history, label):
    """Whether RabbitMQ 4 has given this message up, after it had refused its copy at the last delivery."""
    # rabbitmq.md: "If acemq can publish no copy at all, RabbitMQ's delivery limit applies."
    for limit in history.befell(label, {"broker_limit"}):
        last = history.deliveries_of(label, limit.began)[-1]
        refusals = history.befell(label, {"refused_confirm", "slow_confirm"}, last.began, last.ended)
        if refusals or history.happened({"block"}, last.began, last.ended):
            return True
    return False


def repeats_are_explained(scenario, history):
    """A message is handled again only for what has befallen it. With idempotency, only if its record is missing.

    consuming.md: "A message can arrive twice: a process died between the work and the acknowledgement"
    idempotency.md: "With `idempotency=`, one handler runs at a time for each key."
    idempotency.md: "After a confirmed success, the handler does not run again"
    pipeline.md: "A step does not run again because its result could not be sent."
    """
    for first, second in facts.pairs(history.runs, lambda run: (run.label, run.passed, run.step)):
        label, flow = first.label, scenario.flow_of(first.label)
        # pipeline.md: "it and the steps after it run again, also with `idempotency`"
        if isinstance(flow, Stream) or history.befell(label, {"rewind"}, until=second.began):
            continue
        has_succeeded = facts.verdict_of(scenario, history, first) == "ok"
        if not facts.is_guarded(scenario, label):
            is_repeat = has_succeeded or second.began < first.ended
            if is_repeat and not facts.may_exist_twice(scenario, history, label, second.began):
                yield f"{label} ran again at {second.began:.3f} without a cause"
        elif second.began < first.ended and not is_once(flow):
            yield f"{label} was in two handlers at once at {second.began:.3f}, in spite of idempotency"
        elif has_succeeded and (is_once(flow) or not _record_may_be_missing(flow, history, first, second.began)):
            yield f"{label} succeeded, and ran again at {second.began:.3f} in spite of idempotency"


def _record_may_be_missing(flow, history, run, until):
    recorded, delivery = run.ended + RECORD_SECONDS, history.delivery_of(run)
    # pipeline.md: "Until the next queue has a result, only the process has it."
    if facts.has_next_step(history, run):
        doubts = history.befell(run.label, {"lost_confirm"}, run.ended, until)
        since = max([run.ended, *(each.ended + SLACK_SECONDS for each in doubts)])
        results = [each for each in history.copies_of(run.label, since, until, run.process) if each.stage > run.stage]
        recorded = results[0].at + RECORD_SECONDS if results else until
        # pipeline.md: "If the process crashes in that time, loses its lease,"
        has_lost_lease = delivery.end == "lease" and delivery.ended <= recorded
        if has_lost_lease or facts.may_have_lost_claim(flow, history, run, min(recorded, delivery.ended)):
            return True
    # failures.md: "If the store cannot record a success"
    return bool(history.happened({*ENDS, "store_away"}, run.ended, recorded, run.process))


def messages_arrive_as_sent(scenario, history):
    """Id, envelope and headers reach each attempt, each step and each dead letter as they were sent.

    retries.md: "A copy keeps the body, id, type, correlation, headers and priority."
    pipeline.md: "Id, correlation, headers and the time of the first publish stay the same in all steps."
    outbox.md: "keeps its id and headers on every transport"
    delayed-messages.md: "A delayed message keeps its id, type and headers"
    """
    for each in (*history.runs, *history.dead_letters):
        sent = scenario.send_of(each.label).options
        if scenario.flow_of(each.label).has_outbox:
            sent["message_id"] = each.label
        if each.envelope != sent:
            yield f"{each.label} was sent with {sent}, and has {each.envelope}"
    for run in history.runs:
        tries = history.sent_of(run.label)
        is_original = not facts.was_sent_back(history, run.label, 0, run.began)
        # outbox.md: "Its age for `give_up_after` counts from its due time."
        waited = scenario.send_of(run.label).delay
        if is_original and not any(sent.at - 0.002 <= run.first_seen - waited <= sent.ended for sent in tries):
            yield f"{run.label} was sent at {tries[0].at:.3f}, and says {run.first_seen:.3f}"


def times_are_kept(scenario, history):
    """No message is handled before its delay or after its expiry. Without events, none comes late.

    delayed-messages.md: "On RabbitMQ and Kafka, delivery can be about one second late."
    delayed-messages.md: "No message arrives before its time."
    outbox.md: "it can be one `interval` late"
    outbox.md: "A commit wakes the relay"
    retries.md: "A message that was sent with `expires_in=` is not handled after that time"
    retries.md: "A dead-lettered, parked or replayed message has none, so it can still be handled."
    """
    for send in scenario.sends:
        label, flow = send.label, scenario.flow_of(send.label)
        tries = [sent for sent in history.sent_of(label) if sent.result != "refused"]
        if not tries:
            continue
        due = tries[0].at + send.delay
        inexact = 1.5 if send.delay and facts.passes_delay_queues(scenario, label) else 0.001
        published = max(
            [tries[-1].at, *(each.ended for each in history.befell(label, {"slow_confirm"}, 0, tries[-1].ended))]
        )
        for run in history.runs_of(label):
            if run.began < due - 0.001:  # Times in headers and in an outbox are whole milliseconds.
                yield f"{label} was handled before its delay had passed"
            is_expired = send.expires_in and run.began > published + send.expires_in + SLACK_SECONDS
            if is_expired and not (is_once(flow) or facts.was_sent_back(history, label, 0, run.began)):
                yield f"{label} was handled at {run.began:.3f}, after its expiry"
        due += inexact + SLACK_SECONDS + (0 if not flow.has_outbox else RELAY_SECONDS + 1 if send.delay else 3)
        if flow.has_outbox:  # SQLite has one writer, so transactions that overlap hold up the relay
            beside = [each for each in history.sent if each.at < due and scenario.flow_of(each.label).has_outbox]
            due += sum(each.ended - each.at > SLACK_SECONDS for each in beside) * BUSY_POLL_SECONDS
        is_first_in_line = not flow.has_outbox or not any(map(is_once, scenario.flows))  # SQLite has one writer
        if is_first_in_line and facts.is_calm(history, tries[0].at, due) and not _has_arrived(history, send, due):
            yield f"{label} has not arrived at {due:.3f}"


def _has_arrived(history, send, by):
    copies = [each for each in history.copies_of(send.label, until=by) if each.queue.startswith(send.flow)]
    if not copies or not send.delay:
        return bool(copies)
    deliveries = [each for each in history.deliveries if each.queue == send.flow and each.began <= by]
    return any(each.label == send.label or each.ended >= by - 2 for each in deliveries)


def relays_keep_their_waits(scenario, history):
    """A record that has failed is tried again after its wait. One that has met a blocked broker goes out with its end.

    outbox.md: "A message that no queue accepts is tried again after 1, 4, 16, 64 and 256 s"
    outbox.md: "While the broker is unreachable or blocked, the relay waits. This does not count as a failure."
    """
    for send in scenario.sends:
        if not (scenario.flow_of(send.label).has_outbox and (copies := history.copies_of(send.label))):
            continue
        published = copies[0].at
        refusals = history.befell(send.label, {"refused_confirm"}, until=published)
        incidents = history.happened(facts.DISTURBANCES, until=published)
        if any(each.kind not in ("refused_confirm", "block") for each in incidents):
            continue
        tries = [*(each.began for each in refusals), published]
        for number, (failed, again) in enumerate(pairwise(tries)):
            if again < failed + 4**number - SLACK_SECONDS:
                yield f"{send.label} is tried again at {again:.3f}, before its wait of {4**number} s has passed"
        is_behind_others = any(each.label not in (None, send.label) for each in incidents)
        if not is_behind_others and not any(map(is_once, scenario.flows)):  # SQLite has one writer
            ends = [each.ended for each in incidents] + [
                each.ended + send.delay for each in history.sent_of(send.label)
            ]
            due = max(ends) + (4 ** (len(refusals) - 1) if refusals else 0) + RELAY_SECONDS + 3
            if published > due:
                yield f"{send.label} is published at {published:.3f}, and was due at {due:.3f}"


def transactions_are_whole(scenario, history):
    """With `once`, a row and its message exist together, once, and only after a success. A relay publishes once.

    idempotency.md: "With `once`, the changes in the database are made once for each key"
    idempotency.md: "An exception, or any result other than success, rolls back everything in its session"
    outbox.md: "Two relays do not publish the same message"
    outbox.md: "An id that already exists is not written again."
    outbox.md: "Messages with the same key keep the order of their commits to each destination."
    """
    for index, run in enumerate(history.runs):
        if run.is_committed and run.result != "ok":
            yield f"{run.label} was committed after the result {run.result}"
        if run.is_committed != (index in history.announced):
            yield f"{run.label} was {'committed, and not' if run.is_committed else 'rolled back, and'} announced"
        if is_once(scenario.flow_of(run.label)) and run.result in ("ok", "database_lost") and not run.is_committed:
            delivery = history.delivery_of(run)
            faults = history.happened(DATABASE_FAULTS, run.began, run.ended + SLACK_SECONDS, run.process)
            if not faults and not facts.was_cut_short(history, delivery):
                yield f"{run.label} has lost its transaction at {run.ended:.3f} without a cause"
    sent = [each for each in history.confirmed() if scenario.flow_of(each.label).has_outbox]
    for label in dict.fromkeys(each.label for each in sent):
        deliveries = history.deliveries_of(label)
        for copy in history.copies_of(label)[1:]:
            is_relayed = copy.process and not any(
                each.process == copy.process for each in deliveries if each.began < copy.at
            )
            if is_relayed and not facts.may_exist_twice(scenario, history, label, copy.at):
                yield f"{label} was published again at {copy.at:.3f} without a cause"
    keyed = [each for each in sent if not scenario.send_of(each.label).delay and history.copies_of(each.label)]
    for earlier, later in facts.pairs(
        keyed, lambda each: (scenario.send_of(each.label).flow, scenario.send_of(each.label).key)
    ):
        is_before = earlier.ended < history.sent_of(later.label)[0].at
        if is_before and history.copies_of(later.label)[0].at < history.copies_of(earlier.label)[0].at:
            yield f"{later.label} was published before {earlier.label}"
