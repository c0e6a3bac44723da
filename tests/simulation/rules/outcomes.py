"""What becomes of a delivery: its settlement, its next attempt, or its dead letter."""

from collections import Counter

from tests.simulation.rules import facts
from tests.simulation.rules.delivery import is_past_brokers_limit
from tests.simulation.rules.facts import DEAD_LETTER_QUEUES, DEATHS, SLACK_SECONDS
from tests.simulation.scenario import Ordered, Stream, is_once, keeps_places, retries_halts, runs_keys_at_once

MAX_DELIVERIES = 15
DELIVERIES_ALONE = 3
"""The last deliveries before the limit, in which a message is tested."""
RENEWALS_TO_SPARE = 3
"""A lease outlasts so many failed renewals."""

_ERROR_TYPES = {
    "fail": "builtins.RuntimeError",
    "excepted": "builtins.KeyError",
    "fatal": "acemq.errors.FatalError",
    "refused_commit": "sqlalchemy.exc.IntegrityError",
    "timeout": "acemq.errors.HandlerTimeoutError",
}


def deliveries_are_settled_by_their_result(scenario, history):
    """A delivery is acknowledged only after its work, or after its copy is in the right queue. Otherwise it returns.

    retries.md: "acemq publishes a copy, waits for its confirm, and then acknowledges the original"
    pipeline.md: "It acknowledges the message after the next queue has the result."
    pipeline.md: "A step that returns `None` ends the run."
    idempotency.md: "A duplicate of a handled message is acknowledged, and the handler does not run."
    databases.md: "It holds a lease of 30 s, which the connection renews while the handler runs."
    """
    for delivery, flow in facts.deliveries_in(scenario, history):
        what = f"{delivery.label} of {delivery.queue} is {delivery.end} at {delivery.ended:.3f}"
        run = next(reversed(history.runs_in(delivery)), None)
        verdict = run and facts.verdict_of(scenario, history, run)
        if verdict and _is_interrupted(flow, history, run):
            verdict = None
        since = run.ended if verdict else delivery.began
        if delivery.end == "lease" and not _may_lose_lease(history, delivery):
            yield f"{delivery.label} has lost its lease at {delivery.ended:.3f} without a cause"
        elif delivery.end == "acknowledged":
            copies = history.copies_of(delivery.label, since, delivery.ended, delivery.process)
            if problem := _wrong_acknowledgement(scenario, history, delivery, run, verdict, copies):
                yield f"{what} {problem}"
        elif _is_final(flow, verdict) and not _is_hindered(history, delivery, run):
            yield f"{what}, although its result was {verdict}"
        if is_once(flow) and verdict in DEAD_LETTER_QUEUES:
            since = _when_database_is_free(scenario, history, since)
        if _is_final(flow, verdict) and facts.is_calm(history, since, since + 1) and delivery.ended > since + 1:
            yield f"{what}, long after its result"


def _when_database_is_free(scenario, history, since):
    """Return the time from which no handler keeps a refusal from being stored."""
    # idempotency.md: "On SQLite, writers wait for each other"
    for run in history.runs:
        if is_once(scenario.flow_of(run.label)) and run.began <= since + 1:
            since = max(since, run.ended)
    return since


def _is_interrupted(flow, history, run):
    """Whether a step has lost its result before it could send it."""
    # pipeline.md: "Until the next queue has a result, only the process has it."
    delivery = history.delivery_of(run)
    has_lost = facts.was_cut_short(history, delivery) or facts.may_have_lost_claim(flow, history, run, delivery.ended)
    return has_lost and facts.has_next_step(history, run)


def _is_final(flow, verdict):
    return (verdict == "ok" or verdict in DEAD_LETTER_QUEUES) and not facts.halts(flow, verdict)


def _may_lose_lease(history, delivery):
    # aws.md: "a consumer crashes, or cannot renew a lease"
    # aws.md: "handled message also returns when its lease ends."
    span = delivery.began, delivery.ended
    is_cut_off = history.happened({*facts.ENDS, *facts.STOPS, *facts.DISCONNECTS}, *span, delivery.process)
    if len(history.befell(delivery.label, {"failed_renewal"}, *span)) > RENEWALS_TO_SPARE:
        return True
    return bool(is_cut_off or history.befell(delivery.label, {"lease_ends", "failed_ack"}, *span))


def _wrong_acknowledgement(scenario, history, delivery, run, verdict, copies):
    label, flow = delivery.label, scenario.flow_of(delivery.label)
    if verdict == "ok":
        is_sent_on = any(copy.stage == run.stage + 1 for copy in copies)
        if facts.has_next_step(history, run) and not is_sent_on:
            return "before the next step has its result"
        if (
            not facts.has_next_step(history, run)
            and copies
            and not facts.may_exist_twice(scenario, history, label, delivery.ended)
        ):
            return f"with a copy in {copies[0].queue}, although its work is done"
        return None
    if verdict in DEAD_LETTER_QUEUES:
        # failures.md: "If it succeeds, the original is acknowledged and does not become a dead letter."
        if any(each.is_committed and run.ended < each.ended < delivery.ended for each in history.runs_of(label)):
            return None
        target = delivery.queue.removesuffix(".head") + DEAD_LETTER_QUEUES[verdict]
        return None if any(copy.queue == target for copy in copies) else f"without a copy in {target}"
    if copies:
        return None
    done = [each for each in history.runs_of(label) if each.ended < delivery.ended]
    done = [each for each in done if not each.step or history.delivery_of(each).queue == delivery.queue]
    is_done = any(facts.verdict_of(scenario, history, each) == "ok" for each in done)
    if isinstance(flow, Stream) or (is_done and (flow.is_idempotent or is_once(flow))):
        return None  # the rule for streams checks their entries
    return f"after the result {verdict}, without a copy"


def _is_hindered(history, delivery, run):
    """Whether something has kept this delivery from its settlement."""
    # retries.md: "If the copy is not confirmed, the original goes back to its queue unchanged."
    span = run.ended, delivery.ended
    has_fault = history.befell(delivery.label, {*facts.PUBLISH_FAULTS, *facts.SETTLE_FAULTS}, *span)
    needs_copy = run.result not in ("ok", "end")
    is_refused = needs_copy and history.happened({"block", *facts.DISCONNECTS}, *span, delivery.process)
    return bool(has_fault or is_refused or facts.was_cut_short(history, delivery))


def attempts_are_counted_and_on_time(scenario, history):
    """Each failure costs one attempt, and nothing else does. The next run comes after its wait, and not later.

    retries.md: "If a handler raises an exception, acemq delivers the message again after a wait."
    retries.md: "`Ack.retry(delay=…)` replaces the wait for one attempt. The limits of the policy still apply."
    retries.md: "The number of the attempt stays the same, except for a retry."
    pipeline.md: "The attempt starts at 1 in each step."
    dead-letters.md: "The attempt of a replayed message starts at 1 again. `keeping_attempts()` prevents that."
    partitions.md: "the count starts again at 1 in another process and after a `resume`"
    failures.md: "the message returns with the same attempt."
    """
    for (label, _), runs in facts.groups(history.runs, lambda run: (run.label, run.stage)).items():
        flow, verdicts = scenario.flow_of(label), [facts.verdict_of(scenario, history, run) for run in runs]
        verdicts = ["retry" if facts.is_tried_again(flow, verdict) else verdict for verdict in verdicts]
        for index, run in enumerate(runs):
            failures = (each for each, verdict in zip(runs[:index], verdicts, strict=False) if verdict == "retry")
            dues = [
                each.ended + facts.wait_after(flow, each)[0] for each in failures if each.attempt == run.attempt - 1
            ]
            if run.attempt > 1 and not dues:
                yield f"{label} has attempt {run.attempt} at {run.began:.3f}, and the one before has not failed"
            elif run.attempt > 1 and run.began < min(dues) - 0.002:
                yield f"{label} has attempt {run.attempt} at {run.began:.3f}, before its time at {min(dues):.3f}"
            elif index and not facts.may_exist_twice(scenario, history, label, run.began):
                yield from _wrong_sequel(scenario, history, runs[index - 1], verdicts[index - 1], run)


def _wrong_sequel(scenario, history, before, verdict, run):
    """Compare two consecutive runs of a message that exists once."""
    label, flow, delivery = run.label, scenario.flow_of(run.label), history.delivery_of(before)
    what, span = f"{label} has attempt {run.attempt} at {run.began:.3f}", (before.ended, run.began)
    is_waiting = verdict in ("retry", "in_progress", "released")
    # consuming.md: "They are requeued at once, as are messages that wait for a retry."
    is_stopped = history.happened(facts.STOPS, delivery.ended, delivery.ended, before.process)
    is_returned = delivery.end in ("requeued", "returned") and _is_hindered(history, delivery, before)
    is_interrupted = delivery.ended < run.began and bool(is_stopped or is_returned)
    expected = {before.attempt + (verdict == "retry")} | ({before.attempt} if is_interrupted else set())
    if facts.was_sent_back(history, label, *span):
        replays = [each for each in history.replays if each.began < run.began and each.ended > before.ended]
        is_kept = [
            each.asked.keeps_attempts
            for each in replays
            if history.copies_of(label, each.began, each.ended, each.process)
        ]
        expected = expected | {before.attempt, 1} if any(is_kept) and len(is_kept) > 1 else {1}
        # partitions.md: "Attempts are not stored"
        if is_kept == [True] and not keeps_places(flow) and not history.befell(label, {"send_back", "rewind"}, *span):
            expected = {before.attempt + (verdict == "retry")} if run.stage == before.stage else {1}
        is_waiting = False
    elif keeps_places(flow) and (run.process != before.process or _was_elsewhere(history, before, run)):
        expected, is_waiting = {1} | (expected if run.process == before.process else set()), False
    elif history.befell(label, {"resume", "skip"}, *span):
        # A try by the partition itself may be waiting for its claim when the operator decides.
        is_under_way = retries_halts(flow) and flow.is_idempotent
        expected, is_waiting = {1} | (expected if is_under_way else set()), False
    elif _may_be_resumed(flow, history, before, run):
        expected, is_waiting = expected | {1, 2}, False
    elif facts.halts(flow, verdict):
        yield f"{what}, although it has halted its queue and no operator has decided"
    elif verdict in DEAD_LETTER_QUEUES and not is_interrupted:
        yield f"{what}, after the result {verdict}"
    if run.attempt not in expected:
        yield f"{what}, and should have {sorted(expected)}"
    elif is_waiting and not is_interrupted:
        shortest, longest = facts.wait_after(flow, before)
        # AWS counts whole seconds, and RabbitMQ's retry queues are exact.
        due = before.ended + longest + SLACK_SECONDS + (scenario.broker == "aws")
        if run.began < before.ended + shortest - 0.002:
            yield f"{what}, before its wait of {shortest} s has passed"
        elif facts.is_calm(history, before.ended, due) and _is_overdue(flow, history, before, run, due):
            yield f"{what}, which was due at {due:.3f}"


def _may_be_resumed(flow, history, before, run):
    """Whether a resume has met a running try, which becomes the first, or was meant for another key."""
    is_possible = retries_halts(flow) or runs_keys_at_once(flow)
    return is_possible and history.happened({"resume"}, before.began - SLACK_SECONDS, run.began, run.process)


def _was_elsewhere(history, before, run):
    """Whether the process has given the partition up between two runs."""
    delivery = history.delivery_of(before)
    return delivery.end != "acknowledged" and delivery.ended < run.began and before.delivery != run.delivery


def _is_overdue(flow, history, before, run, due):
    if runs_keys_at_once(flow) and any(
        each.began < run.began <= each.ended + 1 for each in history.runs if each is not before
    ):
        return False  # it has waited for a free handler
    if keeps_places(flow):
        return run.began > due and not is_once(flow)
    queue = history.delivery_of(run).queue
    deliveries = [each for each in history.deliveries if each.queue == queue and each.began <= due]
    is_back = any(each.label == run.label and each.began > before.ended for each in deliveries)
    may_be_full = any(each.label != run.label and each.ended >= due - SLACK_SECONDS for each in deliveries)
    return not is_back and not may_be_full


def dead_letters_are_deserved(scenario, history):
    """A message is dead-lettered or parked only for its own fault, and says why.

    retries.md: "After the last attempt, the message goes to the dead-letter queue"
    retries.md: "messages that a handler parked, or whose body could not be decoded"
    retries.md: "`message.failure` says what happened"
    retries.md: "So the consumer finds out which one causes it"
    ordered.md: "After its last attempt, a failed message halts its partition."
    """
    for letter in history.dead_letters:
        label, flow = letter.label, scenario.flow_of(letter.label)
        runs = [run for run in history.runs_of(label, letter.stage) if run.began < letter.seen]
        what = f"{label} is in {letter.queue} as {letter.how}"
        if not _is_deserved(scenario, history, letter, runs):
            yield f"{what} after the runs {dict(Counter(run.result for run in runs))}"
        elif letter.how and letter.queue != f"{letter.failed_in}{DEAD_LETTER_QUEUES[letter.how]}":
            yield f"{what}, and says that it has failed in {letter.failed_in}"
        needs_operator = facts.halts(flow, letter.how) or (
            facts.halts(flow, "fatal") and letter.how == "delivery_limit"
        )
        if isinstance(flow, Stream):
            # streams.md: "the handler rejects or parks the entry, or it cannot be decoded"
            if needs_operator and letter.how != "undecodable":
                yield f"{what}, although its reader should have stopped"
        elif needs_operator and not history.befell(label, {"skip"}, until=letter.seen):
            yield f"{what}, although its partition should have halted"


def _is_deserved(scenario, history, letter, runs):
    send, flow = scenario.send_of(letter.label), scenario.flow_of(letter.label)
    if letter.how in (None, "expired"):
        # retries.md: "A broker removes some messages itself"
        sent = history.sent_of(letter.label)[0].at
        moved = [each.at for each in history.copies_of(letter.label, until=letter.seen) if each.queue == letter.queue]
        has_expired = send.expires_in and moved[-1] >= sent + send.expires_in - 0.002
        return has_expired or (letter.how is None and is_past_brokers_limit(history, letter.label))
    if letter.how == "undecodable":
        return send.trouble == "undecodable" and send.stage == letter.stage
    if letter.how == "delivery_limit":
        return _never_ends(scenario, history, letter)
    if is_once(flow) and _is_refused_again(scenario, history, letter, runs):
        return True
    causes = [run for run in runs if facts.verdict_of(scenario, history, run) == letter.how]
    return any(
        (keeps_places(flow) or run.attempt == letter.attempt)
        and _ERROR_TYPES.get(run.result, letter.error_type) == letter.error_type
        for run in causes
    )


def refusals_are_remembered(scenario, history):
    """With `once`, a dead-lettered or parked message does not run again until an operator sends it back.

    failures.md: "A copy of a message that was rejected, parked, skipped or given up does not reach a handler"
    """
    for run in history.runs:
        label = run.label
        # failures.md: "Failed requests and expired messages are not remembered."
        if is_once(scenario.flow_of(label)) and not scenario.send_of(label).expires_in:
            copies = history.copies_of(label, until=run.began)
            letters = [each for each in copies if each.process and facts.is_dead_letter_queue(each.queue)]
            # failures.md: "Nor does a repeat, unless the message has only run out of attempts."
            is_repeated = sum(each.label == label and each.at <= run.began for each in history.sent) > 1
            is_decided = any(each.how not in (None, "exhausted", "too_old", "delivery_limit") for each in letters)
            is_refused = is_decided if is_repeated else bool(letters)
            if is_refused and not facts.was_sent_back(history, label, 0, run.began):
                yield f"{label} was refused, and ran again at {run.began:.3f}"


def _is_refused_again(scenario, history, letter, runs):
    """Whether this is the duplicate, or the next delivery, of a message whose refusal `once` has remembered."""
    if letter.how not in ("rejected", "parked"):
        return False
    failures = [facts.verdict_of(scenario, history, run) for run in runs]
    if scenario.send_of(letter.label).trouble == "undecodable":
        failures.append("undecodable")
    if _never_ends(scenario, history, letter):
        failures.append("delivery_limit")
    has_come_again = any(
        not history.runs_in(each) and history.copies_of(letter.label, each.began, each.ended, each.process)
        for each in history.deliveries_of(letter.label, letter.seen)
        if each.queue == letter.failed_in
    )
    return has_come_again and DEAD_LETTER_QUEUES[letter.how] in map(DEAD_LETTER_QUEUES.get, failures)


def _never_ends(scenario, history, letter):
    """Whether this message has had its deliveries without an outcome, and the last of them point to it."""
    # retries.md: "acemq dead-letters it after 15 deliveries without an outcome"
    deliveries = [each for each in history.deliveries_of(letter.label, letter.seen) if each.stage == letter.stage]
    deliveries = [each for each in deliveries if not facts.is_dead_letter_queue(each.queue)]
    if len(deliveries) <= MAX_DELIVERIES:
        return False
    # partitions.md: "Up to four early redeliveries can count as crashes"
    crashes = sum(_counts_as_crash(history, each) for each in deliveries)
    if isinstance(scenario.flow_of(letter.label), Ordered) and crashes >= MAX_DELIVERIES - 4:
        return True
    if _was_killed_on_trial(history, deliveries):
        return True
    return sum(_is_at_fault(history, each) for each in deliveries) >= DELIVERIES_ALONE


def _was_killed_on_trial(history, deliveries):
    """Whether a process has died in each counted delivery of a message, and no other message explains the last ones."""
    # retries.md: "A crash counts as a delivery for every fetched message."
    # retries.md: "Rarely, it dead-letters a good message too, which you can replay."
    deaths = [each for each in deliveries if _has_died_in(history, each, DEATHS)]
    # The consumer cannot tell a kill just before the handler from a crash in it. It must rule out another's crash.
    return len(deaths) >= MAX_DELIVERIES and all(
        _has_died_in(history, each, {"kill"}) or _is_at_fault(history, each) for each in deaths[-DELIVERIES_ALONE:]
    )


def _has_died_in(history, delivery, kinds):
    return delivery.is_lost and bool(history.happened(kinds, delivery.began, delivery.ended, delivery.process))


def _counts_as_crash(history, delivery):
    # partitions.md: "A crash counts for each partition that the process serves"
    # partitions.md: "A lost connection or lease, if another process gets the message next."
    return delivery.is_lost or bool(history.happened(DEATHS, delivery.began, delivery.ended, delivery.process))


def _is_at_fault(history, delivery):
    # retries.md: "A message is also dead-lettered if its handler returns `Ack.release()` 15 times."
    # retries.md: "A message whose handler crashes the process returns each time."
    runs = history.runs_in(delivery)
    if any(run.result in ("release", "crash", "killed") for run in runs):
        return True
    # retries.md: "unless the handler never ends"
    return delivery.is_lost and any(run.ended > delivery.ended for run in runs)
