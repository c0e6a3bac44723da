"""Draws a scenario of jobs from a seed. As with messages, each gets only a few features, troubles and events."""

from dataclasses import replace
from random import Random
from typing import get_args

from tests.simulation.jobs.scenario import (
    QUEUES,
    WAIT_SECONDS,
    Event,
    EventKind,
    Job,
    Scenario,
    Schedule,
    StoreCall,
    Task,
    Trouble,
)
from tests.simulation.scenario import ALWAYS

BUSY_SECONDS = 10
"""Most enqueues and events begin within this time, so that they meet."""

_FEATURES = ("locks", "dependencies", "steps", "idempotency", "dedupe", "schedules", "renames")
_SILENCES = {"store_away", "cut", "freeze"}


def draw(seed):
    random = Random(seed)
    features = random.sample(_FEATURES, random.choice((1, 2, 2, 3, 4)))
    processes = random.choice((1, 2, 2, 3))
    tasks = tuple(_task(random, f"task{number}", features) for number in range(random.choice((1, 1, 2))))
    troubles = random.sample(("fail", *get_args(Trouble.__value__)), random.choice((0, 1, 2, 2, 3)))
    kinds = random.sample(get_args(EventKind.__value__), random.choice((0, 1, 1, 2, 3, 4)))
    if "renames" in features or "rollback" in kinds:
        kinds.append("deploy")
    if "cancel" in kinds or "fatal" in troubles:
        kinds.append("requeue")
    # A job that outlasts its lease takes long to simulate, so it is drawn only where a lease is in danger.
    durations = (0, 0.2, 1, 4, *([20, 40] if _SILENCES.intersection(kinds) else []))
    jobs = []
    for at in sorted(_moment(random) for _ in range(random.randint(2, 8))):
        job = _job(random, at, random.choice(tasks), jobs, features, troubles)
        jobs.append(replace(job, work_seconds=random.choice(durations)))
    schedules = (_schedule(random, random.choice(tasks), features),) if "schedules" in features else ()
    events = [_event(random, kind, jobs, features) for kind in kinds for _ in range(random.choice((1, 1, 2, 3)))]
    events.sort(key=lambda event: event.at)
    concurrency, round_trip = random.choice((1, 3, 3, 10)), random.choice((0, 0, 0.05, 0.3))
    scenario = Scenario(seed, processes, concurrency, round_trip, tasks, schedules, tuple(jobs), tuple(events))
    scenario = _with_sagas(_with_options_of_calls(scenario, random), random)
    scenario = _with_broken_chain(scenario, random)
    scenario = replace(scenario, events=(*scenario.events, *_aimed_events(scenario, random)))
    scenario = _with_hooks(_with_waits(_with_groups(scenario, random), random), random)
    scenario = _with_group_rates(scenario, random)
    return replace(scenario, events=tuple(sorted(scenario.events, key=lambda event: event.at)))


def _with_hooks(scenario, random):
    """Give tasks a hook, cancel a job, and hit the processes between a death and its hook."""
    if random.random() < 0.75:
        return scenario
    tasks = tuple(replace(task, has_hook=not task.saga_steps and random.random() < 0.85) for task in scenario.tasks)
    job, events = random.choice(scenario.jobs), list(scenario.events)
    events.append(Event("cancel", at=job.at + random.choice((0.5, 1)), job=job.label))
    for kind in random.sample(("kill", "stop", "store_away", "requeue", "lost_answer", "kill_at_answer"), 2):
        event = replace(_event(random, kind, (job,), ()), at=job.at, call=random.choice(("insert", "page", "settle")))
        events.append(replace(event, job=job.label, awaits="dead", lag=random.choice((0, 0, 2, 10))))
    if random.random() < 0.3:  # the store goes away between the reading of a death and the insert of its hook
        slow = Event("slow_call", at=job.at, seconds=8, call="insert", times=3, job=job.label, awaits="dead")
        events += [slow, replace(slow, kind="store_away", lag=6)]
    return replace(scenario, tasks=tasks, events=tuple(events))


def _with_groups(scenario, random):
    """Give the jobs groups, and add a backlog in which their turns matter."""
    if random.random() < 0.8:
        return scenario
    jobs, at, tasks = list(scenario.jobs), _moment(random), [task for task in scenario.tasks if not task.saga_steps]
    for _ in range(random.randint(3, 7)):
        job = _job(random, at, random.choice(tasks), jobs, (), ("fail",))
        jobs.append(replace(job, priority=0, work_seconds=random.choice((0.2, 1, 2))))
    jobs = tuple(replace(job, group=random.choice(("a", "a", "a", "b", "c", None))) for job in jobs)
    caps = [
        Event(
            "cap_groups",
            random.choice((0, at)),
            QUEUES.index(queue),
            random.choice((2, 25)),
            times=random.choice((1, 1, 2)),
        )
        for queue in sorted({task.queue for task in tasks})
        if random.random() < 0.5
    ]
    return replace(scenario, jobs=jobs, concurrency=random.choice((1, 1, 3)), events=(*scenario.events, *caps))


def _with_group_rates(scenario, random):
    """Give a rate to the tasks of a scenario with groups, and costs to their jobs. Some of these are throttled."""
    if not any(job.group for job in scenario.jobs) or random.random() < 0.6:
        return scenario
    scheduled = {each.task for each in scenario.schedules}
    rated = {task.name for task in scenario.tasks if task.name not in scheduled and random.random() < 0.8}

    def with_cost(job):
        trouble = job.trouble or random.choice((None, None, "throttle"))
        return replace(job, group=job.group or "a", cost=random.choice((1, 1, 2, 3, 6)), trouble=trouble)

    tasks = tuple(replace(task, has_group_rate=task.name in rated) for task in scenario.tasks)
    jobs = tuple(with_cost(job) if job.task in rated else job for job in scenario.jobs)
    return replace(scenario, tasks=tasks, jobs=jobs)


def _with_waits(scenario, random):
    """Let tasks wait. Their signals come early, twice, with the suspension, with the timeout, or never."""
    if random.random() < 0.65:
        return scenario
    scheduled, tasks, events = {each.task for each in scenario.schedules}, [], list(scenario.events)
    for task in scenario.tasks:
        waits = random.choices(("sleep", "timed", "timed", "endless"), k=random.choice((1, 1, 2)))
        step = random.randrange(task.saga_steps or 1)
        fails = bool(task.saga_steps) and random.random() < 0.3
        waiting = replace(task, waits=tuple(waits), waiting_step=step, fails_at_timeout=fails)
        tasks.append(task if task.name in scheduled else waiting)
    scenario = replace(scenario, tasks=tuple(tasks))
    for job in scenario.jobs:
        for name, kind in scenario.task_of(job.label).named_waits.items():
            for value in range(1, 1 if kind == "sleep" else random.choice((1, 2, 2, 3))):
                lag = random.choice((0, 0, 2, WAIT_SECONDS, WAIT_SECONDS)) + random.randrange(9) * scenario.round_trip
                aim = {"awaits": "wait", "lag": lag} if random.random() < 0.75 else {"awaits": "running"}
                times = random.choice((1, 1, 2))
                events.append(Event("signal", at=job.at, job=job.label, wait=name, value=value, times=times, **aim))
    for kind in random.choices(("lost_answer", "slow_call", "slow_answer", "kill_at_answer"), k=random.randrange(3)):
        call = random.choice(("signal", "signal", "record_step", "steps", "settle"))
        events.append(replace(_event(random, kind, scenario.jobs, ()), call=call))
    return replace(scenario, events=tuple(events))


def _with_broken_chain(scenario, random):
    """Let a job die once that others wait for, and requeue it."""
    awaited = [job for job in scenario.jobs if any(job.label in each.after for each in scenario.jobs)]
    if not awaited or random.random() < 0.6:
        return scenario
    root = random.choice(awaited)
    jobs = tuple(replace(job, trouble="fatal", times=1) if job is root else job for job in scenario.jobs)
    requeue = Event("requeue", at=root.at, job=root.label, awaits="dead", lag=random.choice((0, BUSY_SECONDS)))
    return replace(scenario, jobs=jobs, events=(*scenario.events, requeue))


def _aimed_events(scenario, random):
    """Yield events that wait for the start or the death of a job, and outages that let schedules misfire."""
    if scenario.schedules and random.random() < 0.4:
        yield Event("store_away", at=_moment(random), seconds=random.choice((6, 11, 25)))
    if random.random() < 0.35:
        return
    awaited = {label for job in scenario.jobs for label in job.after}
    for job in scenario.jobs:
        is_central = job.label in awaited or scenario.task_of(job.label).saga_steps
        share, aimed = 0.6 if is_central else 0.15, {"at": job.at, "job": job.label, "process": random.randrange(3)}
        kind = random.choice(("cancel", "cancel", "cancel", "stop", "kill", "store_away"))
        if is_hit := random.random() < share / 2:
            lag = random.choice((0, 0.5, 1, 1.5)) * job.work_seconds
            yield Event(kind, awaits=random.choice(("running", "running", None)), lag=lag, **aimed)
        if (job.trouble or is_hit) and random.random() < 1.4 * share:
            yield Event("requeue", awaits="dead", lag=random.choice((0, 2)), **aimed)


def _with_sagas(scenario, random):
    """Add a saga, jobs of it, and events that aim at those."""
    if random.random() < 0.65:
        return scenario
    task = replace(
        _task(random, "saga", ()),
        has_max_age=False,
        has_growing_waits=False,
        retry_after_crash=True,
        keeps_result=True,
        is_timeout_of_call=random.random() < 0.3,
        has_expiry=random.random() < 0.2,
        saga_steps=random.choice((2, 3, 4)),
        undo_has_attempts=random.random() < 0.4,
    )
    jobs, troubles = list(scenario.jobs), ("fail", "fail", "fatal", "throttle", "hang", "crash")
    for _ in range(random.randint(1, 4)):
        job = replace(
            _job(random, _moment(random), task, jobs, random.choice(((), (), ("locks", "dependencies"))), ()),
            work_seconds=random.choice((1, 4, 4) if task.has_timeout else (0, 0.2, 1, 4)),
            trouble=random.choice((None, *troubles)),
            times=random.choice((1, 2, ALWAYS, ALWAYS)),
            troubled_step=random.randrange(task.saga_steps + 1),
            undo_trouble=random.choice((None, None, None, "fail", "fail", "hang", "crash")),
            troubled_undo=random.choice((0, 0, 1)),
            undo_times=random.choice((1, task.attempts, task.attempts + 1, ALWAYS)),
        )
        jobs.append(job)
    kinds = random.choices(
        (*get_args(EventKind.__value__), "cancel", "cancel", "requeue", "stop", "kill"), k=random.randint(0, 4)
    )
    call = random.choice(("record_step", "record_step", "steps", "settle"))
    added = [replace(_event(random, kind, jobs[len(scenario.jobs) :], ()), call=call) for kind in kinds]
    # With the events of both parts, few sagas would have the calm run in which their times and attempts are exact.
    events = sorted(random.choice(((*scenario.events, *added), added, added[:1])), key=lambda event: event.at)
    return replace(scenario, tasks=(*scenario.tasks, task), jobs=tuple(jobs), events=tuple(events))


def _with_options_of_calls(scenario, random):
    """Add debounce, expiry and time limits of calls."""
    if random.random() < 0.6:
        return scenario
    tasks = []
    for task in scenario.tasks:
        is_debounced = random.random() < 0.5
        options = {"is_timeout_of_call": task.has_timeout, "has_expiry": random.random() < 0.6}
        tasks.append(replace(task, **options, dedupe="debounce" if is_debounced else task.dedupe))
    debounced = {task.name for task in tasks if task.dedupe == "debounce"}
    jobs = [
        replace(job, after=(), after_end=False, delay=random.choice((0, 1, 3))) if job.task in debounced else job
        for job in scenario.jobs
    ]
    return replace(scenario, tasks=tuple(tasks), jobs=tuple(jobs))


def _moment(random):
    return round(random.uniform(0, BUSY_SECONDS), random.choice((0, 1)))


def _task(random, name, features):
    def has(feature):
        return feature in features and random.random() < 0.8

    return Task(
        name,
        queue=random.choice(QUEUES),
        attempts=random.choice((1, 2, 3)),
        retry_seconds=random.choice((0.1, 1, 6)),
        has_growing_waits=random.random() < 0.4,
        returns_none=(returns_none := random.random() < 0.35),
        keeps_result=not returns_none or random.random() < 0.5,
        has_timeout=random.random() < 0.4,
        has_max_age=random.random() < 0.25,
        retry_after_crash=random.random() < 0.5,
        is_idempotent=has("idempotency"),
        dedupe=random.choice(("started", "done", "window")) if has("dedupe") else None,
        steps=random.choice((1, 2, 3)) if has("steps") else 0,
        is_renamed=has("renames"),
    )


def _job(random, at, task, earlier, features, troubles):
    after = []
    if "dependencies" in features and earlier and random.random() < 0.6:
        after = random.sample(earlier, min(len(earlier), random.choice((1, 1, 2))))
    trouble = random.choice(troubles) if troubles and random.random() < 0.4 else None
    return Job(
        f"job{len(earlier)}",
        task.name,
        at=at,
        process=random.randrange(3),
        key=random.choice("kkl"),
        delay=random.choice((0, 0, 0, 0, 3)),
        priority=random.choice((0, 0, 0, 5)),
        lock=random.choice(("a", "a", "b", None)) if "locks" in features else None,
        after=tuple(job.label for job in after),
        after_end=bool(after) and random.random() < 0.3,
        trouble=trouble,
        times=random.choice((1, 1, 2, 3 if trouble == "snooze" else ALWAYS)) if trouble else 1,
    )


def _schedule(random, task, features):
    misfire = random.choice(("latest", "latest", "all", "skip"))
    may_overlap = misfire == "all" or random.random() < 0.4
    return Schedule(
        "timer",
        task.name,
        every=random.choice((3, 5, 10)),
        new_every=random.choice((None, None, 4)),
        misfire=misfire,
        has_window=random.random() < 0.4,
        may_overlap=may_overlap,
        is_on_each_node=random.random() < 0.2,
        lock=random.choice(("a", None)) if "locks" in features else None,
        work_seconds=random.choice((0, 0.5) if may_overlap else (0, 0.5, 4)),  # otherwise a backlog would grow
    )


def _event(random, kind, jobs, features):
    needs = {"claim": "idempotency", "record_step": "steps", "tick": "schedules"}
    needs |= {"release": "idempotency", "steps": "steps", "results": "dependencies", "signal": "waits"}
    calls = [call for call in get_args(StoreCall.__value__) if call not in needs or needs[call] in features]
    later = random.choice((0, 5, 20)) if kind in ("requeue", "rollback") else 0
    return Event(
        kind,
        at=_moment(random) + later,
        process=random.randrange(3),
        seconds=random.choice((0.5, 2, 8, 25)),
        call=random.choice(calls),
        times=random.choice((1, 1, 2, 4)),
        job=random.choice((None, *(job.label for job in jobs))),
    )
