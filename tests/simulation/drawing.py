"""Draws a scenario from a seed.

A scenario gets only a few kinds of trouble and of events. With all kinds at once, a kill would explain every duplicate,
and no kind would come often enough to reach a limit.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import get_args

from tests.simulation.scenario import (
    ALWAYS,
    Event,
    EventKind,
    Ordered,
    Pipeline,
    Queue,
    Scenario,
    Send,
    Trouble,
    is_pulled,
)

BROKERS = ("memory", "leased", "rabbitmq3", "rabbitmq4")
BUSY_SECONDS = 12
"""Most sends and events begin within this time, so that they meet."""


def draw(seed):
    random = Random(seed)
    processes = random.choice((1, 2, 2, 3))
    makers = random.choices((_queue, _ordered, _pipeline), k=random.choice((1, 1, 2, 3)))
    flows = tuple(make(random, f"flow{number}") for number, make in enumerate(makers))
    troubles = random.sample(get_args(Trouble), random.choice((0, 1, 1, 2, 3)))
    sends = [send for flow in flows for send in _sends(random, flow, processes, troubles)]
    kinds = random.sample(get_args(EventKind), random.choice((1, 2, 3, 5)))
    if any(isinstance(flow, Pipeline) and flow.added_step for flow in flows):
        kinds.append("deploy")
    events = [_event(random, kind, processes) for kind in kinds for _ in range(random.choice((1, 1, 2, 3)))]
    events.sort(key=lambda event: event.at)
    scenario = Scenario(seed, random.choice(BROKERS), processes, flows, tuple(sends), tuple(events))
    return _through_the_outbox(scenario, random) if random.random() < 0.15 else scenario


def _through_the_outbox(scenario, random):
    """Let transactions send all messages: to ordered queues, to pipelines, and to queues with their delays."""
    flows = tuple(replace(flow, has_outbox=True) for flow in scenario.flows)
    sends = (
        replace(send, via=None, is_rolled_back=random.random() < 0.2, work_seconds=_work_behind_a_relay(send))
        for send in scenario.sends
    )
    return replace(scenario, flows=flows, sends=tuple(sends))


def _work_behind_a_relay(send):
    """A relay never marks a message that crashes its process at once: see the limits of the outbox."""
    return send.work_seconds or (0.3 if (send.trouble, send.times) == ("crash", ALWAYS) else 0)


def draw_for_aws(seed):
    """Return the scenario of `draw` on the profile `AWS`, which refuses `sharing()`."""
    scenario = draw(seed)
    flows = tuple(replace(flow, share=None) if isinstance(flow, Ordered) else flow for flow in scenario.flows)
    return replace(scenario, broker="aws", flows=flows)


def _flow_options(random):
    return {
        "attempts": random.choice((1, 3, 5)),
        "retry_seconds": random.choice((0.1, 1, 1, 40)),  # on RabbitMQ, the last is spent in a retry queue
        "prefetch": random.choice((1, 3, 10)),
        "has_timeout": random.random() < 0.4,
        "is_idempotent": random.random() < 0.5,
    }


def _queue(random, name):
    reader = random.choice(
        ("consume", "consume", "consume", "consume", "batches", "batches", "receive", "pull", "once")
    )
    options = _flow_options(random)
    options["is_idempotent"] &= reader == "consume"
    if reader in ("pull", "receive"):  # they use the policy of the connection
        options |= {"has_timeout": False, "attempts": 5, "retry_seconds": 1}
    return Queue(name, reader=reader, concurrency=random.choice((1, 3)), has_outbox=random.random() < 0.05, **options)


def _ordered(random, name):
    return Ordered(
        name,
        partitions=random.choice((1, 2, 4)),
        on_failure=random.choice(("STOP", "STOP", "RETRY_IN_PLACE", "SKIP")),
        share=random.choice((None, None, 1, 2)),
        has_outbox=random.random() < 0.1,
        **_flow_options(random),
    )


def _pipeline(random, name):
    steps = tuple("abcd"[: random.choice((2, 3, 4))])
    return Pipeline(
        name,
        steps=steps,
        added_step=random.choice(steps) if random.random() < 0.4 else None,
        slip=random.choice(("declared", "itinerary")),
        concurrency=random.choice((1, 3)),
        **_flow_options(random),
    )


def _sends(random, flow, processes, troubles):
    count = random.choice((2, 5, 10))
    for number, at in enumerate(sorted(_moment(random) for _ in range(count))):
        options = {}
        if troubles and random.random() < 0.3:
            options = _trouble(random, flow, random.choice(troubles))
        if flow.has_outbox:
            options["is_rolled_back"] = random.random() < 0.2
        elif isinstance(flow, Queue) and random.random() < 0.15:
            options["delay"] = random.choice((3, 15, 75))
        elif isinstance(flow, Pipeline) and random.random() < 0.25:
            known = [step for step in flow.steps if step != flow.added_step]
            options["via"] = tuple(random.choices(known, k=random.randint(1, 3)))
        work_seconds = random.choice((0, 0, 0.3, 2, 6))
        key = random.choice("kkmnp")
        send = Send(flow.name, number, at, random.randrange(processes), key, work_seconds=work_seconds, **options)
        yield replace(send, work_seconds=_work_behind_a_relay(send)) if flow.has_outbox else send


def _trouble(random, flow, trouble):
    times = random.choice((1, 2, ALWAYS))
    if is_pulled(flow) and trouble in ("hang", "crash"):  # nothing protects such a reader from its message
        return {"trouble": "crash"}
    is_retried_for_ever = isinstance(flow, Ordered) and flow.on_failure == "RETRY_IN_PLACE"
    if times == ALWAYS and (trouble == "release" or (is_retried_for_ever and trouble in ("fail", "hang"))):
        times = 7
    stage = random.randrange(len(flow.steps)) if isinstance(flow, Pipeline) else 0
    return {"trouble": trouble, "times": times, "stage": stage}


def _event(random, kind, processes):
    is_late = kind in ("repair", "resume", "skip", "replay", "rewind") or random.random() < 0.15
    return Event(
        kind,
        at=_moment(random) + (random.choice((5, 20, 100)) if is_late else 0),
        process=random.randrange(processes),
        seconds=random.choice((0.2, 1, 5, 25, 70)),
        times=random.choice((1, 1, 1, 1, 3, 3, 25)),  # 25 is more than each delivery limit
        limit=random.choice((0, 1, 3, 8, 20)),
        closes=random.choice(("connection", "flows")),
        selects=random.choice(("all", "all", "even", "none")),
    )


def _moment(random):
    # Whole seconds let things happen at the same instant.
    return round(random.uniform(0, BUSY_SECONDS), random.choice((0, 1)))
