"""The promises of ordered queues, pipelines, streams and replays."""

from itertools import pairwise
from math import inf

from tests.simulation.rules import facts
from tests.simulation.rules.delivery import is_past_brokers_limit
from tests.simulation.rules.facts import SLACK_SECONDS
from tests.simulation.scenario import SAVE_EVERY, Stream, runs_keys_at_once

SAVE_SECONDS = 5


def order_is_kept(scenario, history):
    """Messages of one key are applied in order and never two at once. None passes a halted one without an operator.

    ordered.md: "Messages with the same key succeed in the order in which the broker received them."
    partitions.md: "a key always belongs to the same one"
    ordered.md: "Two handlers of one partition do not run at the same time"
    partitions.md: "The next message starts only after the previous one is acknowledged."
    outbox.md: "Messages with the same key keep the order of their commits to each destination."
    """
    ordered = {sent.label: sent for sent in history.confirmed() if sent.partition is not None}
    partitions = {label: f"{scenario.flow_of(label).name}.{sent.partition}" for label, sent in ordered.items()}
    for label, partition in partitions.items():
        if (copies := history.copies_of(label)) and copies[0].queue != partition:
            yield f"{label} belongs to {partition}, and is in {copies[0].queue}"

    def turn_of(label):
        return partitions[label], runs_keys_at_once(scenario.flow_of(label)) and scenario.send_of(label).key

    def sequence_of(label):
        return turn_of(label), scenario.flow_of(label).has_outbox and scenario.send_of(label).key

    for earlier, later in facts.pairs(ordered, sequence_of):
        runs = history.runs_of(later)
        if runs and not _has_left(scenario, history, earlier, runs[0].began):
            yield f"{later} passed {earlier} at {runs[0].began:.3f}"
    runs = [run for run in history.runs if run.label in partitions]
    for first, second in facts.pairs(runs, lambda run: turn_of(run.label)):
        delivery = history.delivery_of(first)
        # partitions.md: "Handlers can overlap after a lost connection."
        if second.began < first.ended and not (
            facts.was_cut_short(history, delivery) and delivery.ended < second.began
        ):
            yield f"{first.label} and {second.label} were handled at the same time at {second.began:.3f}"
        elif second.delivery != first.delivery and second.began < delivery.ended and delivery.end != "lease":
            yield f"{second.label} starts at {second.began:.3f}, before {first.label} is settled"


def _has_left(scenario, history, label, by):
    """Whether a message had given up its place in the partition by this time."""
    if any(facts.verdict_of(scenario, history, run) == "ok" and run.ended <= by for run in history.runs_of(label)):
        return True
    # ordered.md: "Skipped messages lose their position."
    is_moved = any(facts.is_dead_letter_queue(each.queue) for each in history.copies_of(label, until=by))
    return is_moved or is_past_brokers_limit(history, label)


def routes_are_followed(scenario, history):
    """A run passes each step of its route in order, and skips none.

    pipeline.md: "A run passes each step of its route in order, and skips none."
    pipeline.md: "Messages keep the route they were sent with."
    pipeline.md: "runs only these steps, in this order."
    """
    for run in history.runs:
        if run.step:
            routes = [sent.route for sent in history.sent_of(run.label)]
            if not any(route[: run.stage + 1] == facts.route_so_far(run) for route in routes):
                yield f"{run.label} took the steps {facts.route_so_far(run)}, and its route is {routes[-1]}"
            if run.is_rewound and not history.befell(run.label, {"rewind"}, until=run.began):
                yield f"{run.label} went back to the step {run.step}"


def streams_are_read_in_order(scenario, history):
    """A reader handles the entries in order. It skips none, and repeats only those since its last save, after a crash.

    streams.md: "After a lost connection, a reader skips no entry and repeats none"
    streams.md: "The offset is saved every 100 entries (`save_every`), after 5 s, and at the close."
    streams.md: "A reader never appends a failed entry again."
    """
    for flow in [each for each in scenario.flows if isinstance(each, Stream)]:
        entries = [each for each in history.copies if each.queue == flow.name]
        for label, copies in facts.groups(entries, lambda each: each.label).items():
            if not flow.has_outbox and len(copies) > sum(sent.result != "refused" for sent in history.sent_of(label)):
                yield f"{label} was appended again at {copies[-1].at:.3f}"
        runs = [run for run in history.runs if scenario.flow_of(run.label) is flow]
        offsets = {id(run): history.delivery_of(run).offset for run in runs}
        opening, opened = (history.befell(flow.name, {kind})[0].began for kind in ("reader_opens", "reader_is_open"))
        for run in runs:
            offset = offsets[id(run)]
            if flow.start == "next" and entries[offset].at < opening:
                yield f"{run.label} is handled, although it is older than its reader"
            for passed in entries[:offset]:
                is_older = flow.start == "next" and passed.at < opened
                is_skipped = history.befell(passed.label, {"skip"}, until=run.began)
                if not (is_older or is_skipped or _has_left(scenario, history, passed.label, run.began)):
                    yield f"{run.label} passed {passed.label} at {run.began:.3f}"
        done = [run for run in runs if run.result == "ok"]
        for first in done:
            again = next(
                (run for run in runs if run.began > first.began and offsets[id(run)] <= offsets[id(first)]), None
            )
            if (again and offsets[id(again)] == offsets[id(first)]) or (again and again.process == first.process):
                later = [run for run in done if run.process == first.process and run.began > first.began]
                if again.process == first.process or not _may_be_unsaved(history, first, later):
                    yield f"{again.label} is read again at {again.began:.3f}, after {first.label} was done"


def _may_be_unsaved(history, run, later):
    # streams.md: "the entries since then come again"
    saved = min([run.ended + SAVE_SECONDS, *(each.ended for each in later[SAVE_EVERY - 2 :])]) + SLACK_SECONDS
    faults = history.happened({"store_away", "slow_ack"}, run.ended - SAVE_SECONDS, saved + SAVE_SECONDS)
    return bool(faults or history.happened(facts.ENDS, run.ended, saved, run.process))


def replays_are_exact(scenario, history):
    """A replay moves the messages that it was asked for, to their queue, in order and at its rate, and counts them.

    dead-letters.md: "Each message returns to the queue in which it failed."
    dead-letters.md: "Messages keep the order of the source queue."
    dead-letters.md: "It reads only as many messages as were waiting at its start"
    dead-letters.md: "`ReplayResult` is exact."
    dead-letters.md: "`dry_run()` counts what a replay would do. It publishes nothing."
    dead-letters.md: "`at_rate(50)` replays at most 50 messages a second, evenly distributed."
    """
    for replay in history.replays:
        what, asked = f"the replay of {replay.source} at {replay.began:.3f}", replay.asked
        read = [each for each in history.deliveries if each.queue == replay.source and each.ended >= replay.began]
        read = [each for each in read if each.began <= replay.ended]
        own = [each for each in read if each.process == replay.process and each.began >= replay.began]
        moved, sent_at = [], []
        for delivery in [each for each in own if each.end == "acknowledged"]:
            queues = {each.queue: each.at for each in history.copies_of(delivery.label, delivery.began, delivery.ended)}
            if (target := replay.source.rpartition(".")[0]) in queues:
                moved.append(delivery)
                sent_at.append(queues[target])
            elif replay.source not in queues:  # a copy in the source sets a count back
                yield f"{what} has not put {delivery.label} into its queue"
        selected = [label for label in replay.waiting if scenario.send_of(label).is_selected_by(asked.selects)]
        counted = own[0].began if own else replay.began  # it may have had to wait for its connection
        arrived = [each for each in history.copies if each.queue == replay.source and replay.began < each.at < counted]
        most = 0 if asked.is_dry else min(asked.most or inf, len(replay.waiting) + len(arrived))
        if len(moved) > most or not all(scenario.send_of(each.label).is_selected_by(asked.selects) for each in moved):
            yield f"{what} has moved {[each.label for each in moved]}"
        for one, other in pairwise(sent_at):  # It may read ahead, so only its sends show the rate.
            if asked.has_rate and other - one < asked.seconds - SLACK_SECONDS:
                yield f"{what} exceeds its rate at {other:.3f}"
        if replay.replayed is None or replay.has_failed:
            if facts.is_calm(history, replay.began, replay.ended):
                yield f"{what} has failed without a cause"
            if replay.replayed is None:
                continue
        if not asked.is_dry and abs(replay.replayed - len(moved)) > replay.in_doubt:
            yield f"{what} has moved {len(moved)} messages, and says {replay.replayed}"
        if len(own) == len(read) and facts.is_calm(history, replay.began, replay.ended):
            expected = selected if asked.is_dry else selected[:most]
            labels = expected if asked.is_dry or scenario.broker == "aws" else [each.label for each in moved]
            if replay.replayed != len(expected) or labels != expected:
                yield f"{what} counts {replay.replayed} and has moved {labels}, and should have {expected}"
