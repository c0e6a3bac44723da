"""Draws a scenario from a seed.

A scenario gets only a few kinds of trouble and of events. With all kinds at once, a kill would explain every duplicate,
and no kind would come often enough to reach a limit.
"""

from dataclasses import replace
from itertools import combinations
from random import Random
from typing import get_args

from tests.simulation.scenario import (
    ALWAYS,
    LONG_WAIT_SECONDS,
    Event,
    EventKind,
    Moment,
    Ordered,
    Pipeline,
    Queue,
    Scenario,
    Send,
    Stream,
    Trouble,
    is_batched,
    is_once,
    is_pulled,
    keeps_places,
)

BROKERS = ("memory", "leased", "rabbitmq3", "rabbitmq4")
BUSY_SECONDS = 12
"""Most sends and events begin within this time, so that they meet."""

_TROUBLES = ("fail", "fail", "fail", *(each for each in get_args(Trouble.__value__) if not each.endswith("_commit")))
_TROUBLES_OF_PULLS = ("fail", "fatal", "reject", "park", "release")

_TROUBLES_OF_ONCE = ("refused_commit", "own_commit")
_AT_MOMENTS = ("kill", "kill", "stop", "cut", "block", "pause", "expire_lease", "store_away", "store_away")
_PUBLISH_FAULTS = ("refused_confirm", "refused_confirm", "lost_confirm", "slow_confirm")


def draw(seed, broker=None):
    random = Random(seed)
    processes, broker = random.choice((1, 2, 2, 3)), broker or random.choice(BROKERS)
    makers = (_queue, _queue, _ordered, _pipeline, *([_stream] if broker.startswith("rabbitmq") else []))
    flows = tuple(random.choice(makers)(random, f"flow{n}") for n in range(random.choice((1, 1, 1, 2, 3))))
    if broker == "aws":
        flows = tuple(replace(flow, share=None) if isinstance(flow, Ordered) else flow for flow in flows)
    troubles = random.sample(_TROUBLES, random.choice((0, 1, 2, 2, 3, 4)))
    sends = [send for flow in flows for send in _sends(random, flow, processes, troubles)]
    scenario = Scenario(seed, broker, processes, flows, tuple(sends))
    if random.random() < 0.18:
        scenario = _through_the_outbox(scenario, random)
    kinds = random.choices(_kinds_for(scenario), k=random.choice((0, 1, 1, 2, 3, 5)))
    if any(isinstance(flow, Pipeline) and flow.added_step for flow in flows):
        kinds.append("deploy")
    events = [_event(random, kind, processes) for kind in kinds for _ in range(random.choice((1, 1, 2, 3)))]
    events += list(_replays_during_faults(random, events))
    scenario = replace(scenario, events=tuple(events))
    if random.random() < 0.2:
        scenario = _with_long_work(scenario, random)
    if random.random() < (0.6 if isinstance(flows[0], Stream) else 0.3):
        scenario = replace(scenario, events=(*scenario.events, *_aimed_events(scenario, random)))
    for share, vary in _VARIATIONS:
        if random.random() < share:
            scenario = vary(scenario, random)
    scenario = replace(scenario, flows=tuple(_with_consume_options(flow, random) for flow in scenario.flows))
    if random.random() < 0.5:
        scenario = _with_delays_into_once(scenario, random)
    events = (*scenario.events, *_gaps(scenario))
    return replace(scenario, events=tuple(sorted(events, key=lambda event: event.at)))


def _with_consume_options(flow, random):
    """Let an ordered queue run several keys at once, and end its halts by itself."""
    if not isinstance(flow, Ordered):
        return flow
    if random.random() < 0.5:
        flow = replace(flow, concurrency=random.choice((1, 2, 3, 3)), prefetch=random.choice((3, 10, 10)))
    if flow.on_failure == "STOP" and random.random() < 0.6:
        flow = replace(flow, on_failure=None, away_seconds=random.choice((0, 0, 3, 100)))
    return flow


def _with_events(scenario, *events):
    return replace(scenario, events=(*scenario.events, *events))


def _with_event_at_a_step(scenario, random):
    """Let an event come between two steps of a process, which are too close for a drawn time."""
    flow = scenario.flows[0]
    has_store = flow.is_idempotent or isinstance(flow, Stream)
    weights = {"store_call": 3 * has_store, "store_answer": 2 * flow.is_idempotent, "commit": 3 * scenario.has_database}
    moment = random.choice([each for each in get_args(Moment.__value__) for _ in range(weights.get(each, 1))])
    possible = _kinds_for(scenario)
    event = _event(random, random.choice([kind for kind in _AT_MOMENTS if kind in possible]), scenario.processes)
    sends = [send for send in scenario.sends if send.flow == flow.name]
    send = random.choice([send for send in sends if send.trouble] or sends)
    at = send.at + random.choice((0, max(send.work_seconds - 0.1, 0)))
    options = {"seconds": random.choice((0.2, 1, 5)), "limit": random.choice((0, 0, 1, 8)), "times": 1}
    return _with_events(scenario, replace(event, at=at, moment=moment, passes=random.choice((0, 0, 1, 2)), **options))


def _with_fault_of_a_copy(scenario, random):
    """Let the copy of a retry, a dead letter, a step or a delay fail."""
    sends = [send for send in scenario.sends if send.trouble or send.delay]
    if not sends:
        return scenario
    send, times = random.choice(sends), random.choice((1, 1, 2))
    event = Event(random.choice(_PUBLISH_FAULTS), send.at, times=times, seconds=random.choice((1, 25)))
    return _with_events(scenario, replace(event, hits_only_copies=True, passes=random.choice((0, 0, 1))))


def _with_delays_into_once(scenario, random):
    """Delay the messages of a `once` handler, and let a scheduler repeat copies whose confirms were lost."""
    flow = scenario.flows[0]
    if not (scenario.is_rabbitmq and isinstance(flow, Queue) and is_once(flow)) or flow.has_outbox:
        return scenario
    sends = [
        replace(send, delay=random.choice((3, 15)), expires_in=None) if send.flow == flow.name else send
        for send in scenario.sends
    ]
    event = Event("lost_confirm", sends[0].at, times=random.choice((1, 3)), hits_only_copies=True)
    return _with_events(replace(scenario, sends=tuple(sends)), replace(event, passes=random.randrange(4)))


def _with_hindered_relay(scenario, random):
    """Let several records of one key wait behind one that fails, or that meets a blocked broker."""
    flow = scenario.flows[0]
    if not flow.has_outbox:
        return scenario
    first = scenario.sends[0]
    sends = [
        replace(send, at=first.at + 0.1 * send.number, key=random.choice("kkkm")) if send.flow == flow.name else send
        for send in scenario.sends
    ]
    kind, seconds = random.choice((*_PUBLISH_FAULTS, "block", "block")), random.choice((1, 5, 12))
    if kind == "block":
        event = Event(kind, first.at, seconds=12, moment="commit", passes=random.choice((1, 2, 2, 3)))
    else:
        event = Event(kind, max(first.at - 0.1, 0), seconds=seconds, times=random.choice((1, 2, 3)))
    events = random.choice(((), scenario.events))
    return replace(scenario, sends=tuple(sends), events=(*events, event))


def _with_many_dead_letters(scenario, random):
    """Let most messages of a flow die, and replay them."""
    flow = scenario.flows[0]
    if isinstance(flow, Stream):
        return scenario
    trouble = random.choice(("reject", "park", "reject" if keeps_places(flow) else "fatal"))
    options = {"trouble": trouble, "work_seconds": 0, "delay": 0, "stage": 0}
    sends = [
        replace(send, times=random.choice((1, 1, 2)), **options)
        if send.flow == flow.name and not send.trouble
        else send
        for send in scenario.sends
    ]
    replays = [
        replace(_event(random, "replay", scenario.processes), at=at, times=1, seconds=random.choice((0.2, 1)))
        for at in (20, 40)
    ]
    if random.random() < 0.5:  # a limit that ends within a batch
        replays[0] = Event("replay", at=20, most=3, together=2, has_rate=False)
    return _with_events(replace(scenario, sends=tuple(sends)), *replays, *_replays_during_faults(random, replays))


def _with_long_waits(scenario, random):
    """Let a retry or a delay last longer than the broker can hold a message back at once."""
    flow, first = scenario.flows[0], scenario.sends[0]
    is_costly = scenario.has_database or any(keeps_places(each) or is_pulled(each) for each in scenario.flows)
    if is_costly or (scenario.broker != "aws" and random.random() < 0.6):
        return scenario
    if isinstance(flow, Queue) and random.random() < 0.3:
        first = replace(first, delay=LONG_WAIT_SECONDS, expires_in=None)
    else:
        flow = replace(flow, retry_seconds=LONG_WAIT_SECONDS, attempts=max(flow.attempts, 2))
        first = replace(first, trouble="fail", times=random.choice((1, 2)))
    return replace(scenario, flows=(flow, *scenario.flows[1:]), sends=(first, *scenario.sends[1:]))


def _with_failed_renewals(scenario, random):
    if not scenario.has_leases or scenario.flows[0].has_timeout:
        return scenario
    first, *others = scenario.sends
    event = Event("failed_renewal", first.at + first.delay, times=random.choice((1, 3, 100)))
    return _with_events(replace(scenario, sends=(replace(first, work_seconds=50), *others)), event)


_VARIATIONS = (
    (0.6, _with_hindered_relay),
    (0.15, _with_many_dead_letters),
    (0.4, _with_long_waits),
    (0.12, _with_failed_renewals),
    (0.3, _with_fault_of_a_copy),
    (0.45, _with_event_at_a_step),
)
"""With the share of the scenarios that get them, if they can."""


def _gaps(scenario):
    """Yield the end of one lease in a partition, while the next message of its key is fetched ahead."""
    flow = scenario.flows[0]
    if scenario.has_leases and isinstance(flow, Ordered) and flow.prefetch > 1:
        for one, other in combinations([send for send in scenario.sends if send.flow == flow.name], 2):
            if one.key == other.key and other.at + 1 < one.at + one.work_seconds:
                yield Event("expire_lease", at=other.at + 0.8)
                return


def _aimed_events(scenario, random):
    """Yield events for moments that chance seldom meets."""
    flow = scenario.flows[0]
    sends = [send for send in scenario.sends if send.flow == flow.name]
    troubled = [send for send in sends if send.trouble]
    if isinstance(flow, Stream):
        yield Event("kill", at=sends[-1].at + random.choice((1, 4, 20)))
    elif isinstance(flow, Ordered) and troubled:
        at = troubled[0].at + troubled[0].work_seconds + 0.5
        yield from (Event("pause", at=at, process=number, seconds=45) for number in range(scenario.processes))
    elif isinstance(flow, Queue) and flow.concurrency > 1 and sum(send.work_seconds > 1 for send in sends) > 3:
        at = sends[-1].at + 0.5
        yield from (Event("stop", at, number, seconds=0.2, times=6, limit=0) for number in range(scenario.processes))
    elif isinstance(flow, Pipeline) and flow.is_idempotent and any(send.stage for send in troubled):
        yield Event("rewind", at=60)


def _with_long_work(scenario, random):
    """Let the first handler outlast its idempotency claim, and perhaps keep it from renewing that."""
    first, *others = scenario.sends
    if not scenario.flows[0].is_idempotent or scenario.flows[0].has_timeout:
        return scenario
    outages = random.choice(((), (Event("store_away", at=first.at + first.delay + 2, seconds=40),)))
    return replace(scenario, sends=(replace(first, work_seconds=50), *others), events=scenario.events + outages)


def _kinds_for(scenario):
    """Return the kinds of events that can have an effect."""
    flows, has_trouble = scenario.flows, any(send.trouble for send in scenario.sends)
    has_store = scenario.has_database or any(flow.is_idempotent or isinstance(flow, Stream) for flow in flows)
    weights = {
        **dict.fromkeys(("failed_ack", "expire_leases", "expire_lease"), scenario.has_leases),
        "failed_renewal": 0,  # it needs a long handler
        "freeze": 0,  # it lasts minutes; a short one is a slow confirm
        "store_away": 3 * has_store,
        "lost_commit": 2 * scenario.has_database,
        "repair": has_trouble,
        "replay": 3 * has_trouble,
        "resume": has_trouble and not all(isinstance(flow, Queue) for flow in flows),
        "skip": has_trouble and any(map(keeps_places, flows)),
        "rewind": has_trouble and any(isinstance(flow, Pipeline) for flow in flows),
    }
    return [kind for kind in get_args(EventKind.__value__) for _ in range(weights.get(kind, 1))]


def _replays_during_faults(random, events):
    """Replays come late, when there are dead letters. Faults would seldom meet them by chance."""
    for event in events:
        if event.kind == "replay" and random.random() < 0.4:
            kind, passes = (
                random.choice((*_PUBLISH_FAULTS, "block", "cut", "kill", "expire_lease")),
                random.randrange(3),
            )
            moment = None if kind in _PUBLISH_FAULTS else random.choice(("copy", "delivery", "acknowledgement"))
            yield Event(kind, at=event.at - 0.1, moment=moment, passes=passes)


def _through_the_outbox(scenario, random):
    """Let transactions send all messages: to ordered queues, pipelines, streams, and queues with their delays."""
    flows = tuple(replace(flow, has_outbox=True) for flow in scenario.flows)
    sends = (
        replace(
            send,
            via=None,
            expires_in=None,
            is_rolled_back=random.random() < 0.2,
        )
        for send in scenario.sends
    )
    return replace(scenario, flows=flows, sends=tuple(sends))


def draw_for_aws(seed):
    """Return a scenario on the profile `AWS`, which refuses `sharing()` and has no streams."""
    return draw(seed, "aws")


def _flow_options(random):
    return {
        "attempts": random.choice((1, 2, 3, 5)),
        "retry_seconds": random.choice((0.1, 1, 1, 40)),  # on RabbitMQ, the last is spent in a retry queue
        "prefetch": random.choice((1, 3, 10)),
        "has_timeout": random.random() < 0.4,
        "is_idempotent": random.random() < 0.5,
    }


def _policy_options(random):
    return {
        "backoff": random.choice(("fixed", "exponential", "listed")),
        "has_max_age": random.random() < 0.2,
        "has_default_prefetch": random.random() < 0.3,
    }


def _queue(random, name):
    reader = random.choice((*["consume"] * 4, "batches", "batches", "receive", "pull", "once", "once"))
    options = _flow_options(random) | _policy_options(random)
    options["is_idempotent"] &= reader == "consume"
    if reader in ("pull", "receive"):  # they use the policy of the connection
        options |= {"has_timeout": False, "attempts": 5, "retry_seconds": 1, "backoff": "default", "has_max_age": False}
        options["has_default_prefetch"] = False
    return Queue(name, reader=reader, concurrency=random.choice((1, 3)), has_outbox=random.random() < 0.05, **options)


def _ordered(random, name):
    return Ordered(
        name,
        partitions=random.choice((1, 2, 4)),
        on_failure=random.choice(("STOP", "STOP", "RETRY_IN_PLACE", "SKIP")),
        share=random.choice((None, None, 1, "even")),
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
        **_policy_options(random),
    )


def _stream(random, name):
    options = _flow_options(random) | {"is_idempotent": False}
    start = random.choice(("first", "next"))
    return Stream(name, on_failure=random.choice(("STOP", "SKIP")), start=start, **options)


def _sends(random, flow, processes, troubles):
    count = random.choice((2, 5, 10))
    is_backlog, share_of_delays = random.random() < 0.25, random.choice((0.1, 0.1, 0.7))
    share_of_troubles = random.choice((0.4, 0.4, 0.7))
    if is_once(flow) and random.random() < 0.6:
        troubles = [*troubles, random.choice(_TROUBLES_OF_ONCE)]
    for number, at in enumerate(sorted(0 if is_backlog else _moment(random) for _ in range(count))):
        options = {}
        if troubles and random.random() < share_of_troubles:
            options = _trouble(random, flow, random.choice(troubles))
        options["is_sent_twice"] = (flow.is_idempotent or is_once(flow) or flow.has_outbox) and random.random() < 0.2
        if flow.has_outbox:
            options["is_rolled_back"] = random.random() < 0.2
        elif isinstance(flow, Queue) and random.random() < share_of_delays:
            options["delay"] = random.choice((3, 15, 75))
        elif isinstance(flow, Queue) and not is_pulled(flow) and random.random() < 0.15:
            options["expires_in"] = random.choice((2, 20))
        elif isinstance(flow, Pipeline) and random.random() < 0.25:
            known = [step for step in flow.steps if step != flow.added_step]
            options["via"] = tuple(random.choices(known, k=random.randint(1, 3)))
        work_seconds = random.choice((2, 6) if is_backlog else (0, 0, 0.3, 2, 6))
        key = random.choice("kkmnp")
        yield Send(flow.name, number, at, random.randrange(processes), key, work_seconds=work_seconds, **options)


def _trouble(random, flow, trouble):
    times = random.choice((1, 2, ALWAYS))
    if is_pulled(flow) and trouble in ("hang", "crash"):  # nothing protects such a reader from its message
        return {"trouble": "crash"}
    is_possible = {
        "excepted": not keeps_places(flow),
        "bad_answer": not (isinstance(flow, Pipeline) or is_batched(flow)),
        "end": isinstance(flow, Pipeline),
    }
    if not is_possible.get(trouble, True) or (is_pulled(flow) and trouble not in _TROUBLES_OF_PULLS):
        trouble = "fail"
    is_retried_for_ever = isinstance(flow, Ordered) and flow.on_failure == "RETRY_IN_PLACE"
    endless = ("release", "in_progress", *(("fail", "hang", "retry_later") if is_retried_for_ever else ()))
    if times == ALWAYS and (trouble in endless or (trouble == "crash" and isinstance(flow, Stream))):
        times = 7
    stage = random.randrange(len(flow.steps)) if isinstance(flow, Pipeline) else 0
    return {"trouble": trouble, "times": times, "stage": stage}


def _event(random, kind, processes):
    is_late = kind in ("repair", "resume", "skip", "replay", "rewind") or random.random() < 0.15
    event = Event(
        kind,
        at=_moment(random) + (random.choice((5, 20, 100)) if is_late else 0),
        process=random.randrange(processes),
        seconds=random.choice((0.2, 1, 5, 25, 70)),
        times=random.choice((1, 1, 1, 1, 1, 2, 3, 3, 3, 25)),  # 25 is more than each delivery limit
        limit=random.choice((0, 1, 3, 8, 20)),
        closes=random.choice(("connection", "flows")),
        selects=random.choice(("all", "all", "all", "even", "even", "none")),
    )
    if kind == "replay":
        event = replace(
            event,
            is_dry=random.random() < 0.15,
            keeps_attempts=random.random() < 0.25,
            most=random.choice((None, None, 1, 3, 4)),
            together=random.choice((None, 2, 3)),
            has_rate=random.random() < 0.4,
        )
    return replace(event, times=min(event.times, _most_repeats(event)))


def _most_repeats(event):
    """More would cost time and find nothing."""
    if event.kind in ("store_away", "block", "broker_restart"):
        return 1 if event.seconds >= 25 else 3 if event.seconds > 1 else event.times
    return 3 if event.kind in ("resume", "skip", "replay", "rewind", "rolling_restart") else event.times


def _moment(random):
    # Whole seconds let things happen at the same instant.
    return round(random.uniform(0, BUSY_SECONDS), random.choice((0, 1)))
