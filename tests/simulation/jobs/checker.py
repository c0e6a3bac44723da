"""The rules for jobs. Each reads only the scenario and the history, and quotes the sentences that it checks.

An exception to a rule is allowed only if the manual states it as a limit.
"""

from itertools import combinations, groupby, pairwise, permutations
from math import inf

from tests.simulation.checker import Violation
from tests.simulation.jobs import groups, hooks, waits, workers
from tests.simulation.jobs import scenario as times
from tests.simulation.jobs.history import ACTIVE, DEATHS, DELAYS, ENDED, SILENCES, STOPS
from tests.simulation.jobs.sagas import violations_of_saga
from tests.simulation.jobs.workers import is_deaf

SLACK_SECONDS = 0.01
"""Time of a few turns of the event loops."""


def check(scenario, history):
    """Return what the history violates."""
    return [Violation(number, text) for number, rule in RULES.items() for text in rule(scenario, history)]


def each_job_ends_as_its_handler_says(scenario, history):
    """Each enqueued job is stored once, and ends as succeeded, or as dead with a true reason.

    guide.md: "An enqueued job ends as succeeded, or as dead with a reason."
    guide.md: "A job that was fetched and never started returns to its queue."
    guide.md: "A worker that has lost a job cannot change it"
    guide.md: "A job whose handler returns has succeeded, even after a request to stop."
    guide.md: "is retried, and is dead after the last attempt"
    guide.md: "is dead as `zombie`, since its work may be half done; with `retry_after_crash=True` it runs again"
    guide.md: "Any other job that a stop interrupts is dead as `interrupted`"
    order.md: "the handler's own end decides the outcome"
    results.md: "the return value is stored together with the success of the job"
    """
    for label in dict.fromkeys([*(each.job for each in history.enqueued), *history.labels()]):
        if (state := history.state_of(label)) not in ENDED:
            yield f"{label} is {state or 'not in the store'} at the end"
        elif state == "succeeded" and history.results.get(label) not in _results_of(scenario, label):
            yield f"{label} has succeeded, and its result is {history.results.get(label)}"
        for before, change in pairwise(history.changes_of(label)):
            outcome = change.reason or change.state
            if before.state == "running":
                allowed = _outcomes_of_run(scenario, history, before, change)
            elif before.state == "pending":
                allowed = {"running", "dependency"} | _cancellation(history, label, before.at, change.at)
                allowed |= {"expired"} if _may_be_too_late(scenario, history, change, 0) else set()
            else:
                # A dependant whose dedupe key was taken at the requeue comes back when its dependency ends.
                is_late = before.reason == "dependency" and scenario.task_of(label).dedupe
                is_late = is_late and _has_requeue(history, before.at, change.at)
                comes_back = before.state == "dead" and (change.call == "requeue" or is_late)
                allowed = {"pending", "dependency"} if comes_back else set()
            if outcome not in allowed:
                yield f"{label} is {outcome} at {change.at:.3f}, and should be {' or '.join(sorted(allowed))}"


def _results_of(scenario, label):
    """A saga has the result of its last step, in either build."""
    task = scenario.task_of(label)
    return (task.saga_steps - 1, task.saga_steps) if task.saga_steps else (None if task.returns_none else label,)


def _outcomes_of_run(scenario, history, start, end):
    """Return the states, or the reasons of death, that may follow a start."""
    task, run = scenario.task_of(start.label), history.run_of(start.label, start.fence)
    cancelled = _cancellation(history, start.label, start.at, end.at)
    if task.saga_steps:
        return {"pending"} | cancelled | (set() if end.call == "recover" else _ends_of_saga(scenario, history, end))
    again = {"pending"} | cancelled | ({"expired"} if _may_expire(scenario, history, end) else set())

    def retried(last_reason):
        return again if history.counted_attempt(start) < task.attempts else {last_reason} | cancelled

    if end.call == "recover":
        return retried("exhausted") if task.retry_after_crash else {"zombie"} | cancelled
    if run is None:  # its idempotency key, the results of its dependencies or a stop have kept the handler from running
        timed_out = retried("timeout") if task.has_timeout and end.at - start.at >= times.TIMEOUT_SECONDS else set()
        return again | timed_out | ({"duplicate"} if task.is_idempotent else set())
    if run.ended > end.at or _is_abandoned(scenario, run):
        abandoned = retried("timeout") if task.retry_after_crash else {"timeout"}
        return cancelled | (abandoned if task.has_timeout else set()) | ({"succeeded"} if run.ended < end.at else set())
    match run.result, run.cancelled:
        case "ok", _:
            return {"succeeded"}
        case "reject", _:
            return {"rejected"}
        case "fatal" | "excepted", _:
            return {"fatal"} | cancelled
        case "suspended", None:
            is_late = _may_be_too_late(scenario, history, end, times.WAIT_SECONDS * ("sleep" in task.waits))
            return {"pending"} | cancelled | ({"expired"} if is_late else set())
        case "snooze", _:
            return again
        case _, "shutdown":
            if task.attempts > 1 or task.retry_after_crash:
                return again
            return {"interrupted"} | (again if task.steps or task.waits else set())
        case _, "cancelled":
            return cancelled
        case _, "timeout":
            return retried("timeout") if task.has_timeout else set()
        case "throttle", _:
            return retried("throttled")
        case "fail" | "retry_later", _:
            return retried("transient")
    return set()


def _has_requeue(history, since, until):
    changes = (each for label in history.labels() for each in history.changes_of(label))
    return any(each.call == "requeue" and since <= each.at <= until for each in changes)


def _is_saga(scenario, label):
    return scenario.task_of(label).saga_steps > 0


def _ends_of_saga(scenario, history, end):
    """The rule for sagas checks the first three."""
    ends, calls = {"succeeded", "compensated", "unresolved"}, history.saga_calls_of(end.label)
    task, changes = scenario.task_of(end.label), history.changes_of(end.label)
    if _may_be_too_late(scenario, history, end, 0) and not any(call.at < end.at for call in calls):
        ends.add("expired")
    if any(call.step == task.saga_steps for call in calls):  # which the old build lacks
        ends.add("unreadable")
    if end.attempt > task.attempts + 5 and any(each.call == "recover" for each in changes):
        ends.add("exhausted")
    return ends


def _cancellation(history, label, since, until):
    cancels = history.happened({"cancel_done", "cancel_requested"}, since, until)
    return {"cancelled" for each in cancels if each.label == label}


def _may_expire(scenario, history, end):
    task, changes = scenario.task_of(end.label), history.changes_of(end.label)
    since = [each for each in changes if each.at <= end.at and (each is changes[0] or each.call == "requeue")][-1]
    longest_delay = max(task.wait_after(end.attempt), times.THROTTLE_SECONDS, 5)
    is_old = task.has_max_age and _elapsed(history, since.at, end.at) + longest_delay > times.MAX_AGE_SECONDS
    return is_old or _may_be_too_late(scenario, history, end, longest_delay)


def _expiry_of(scenario, history, change):
    """Return the store's time at which a job expires."""
    changes = [each for each in history.changes_of(change.label) if each.at <= change.at]
    # A job that comes back with its dependency is not requeued itself.
    reasons = {before.reason for before, each in pairwise(changes) if each.call == "requeue"}
    if reasons - {"dependency"} or not scenario.task_of(change.label).has_expiry:
        return inf
    return history.call_of(change.label, change.at).due + times.EXPIRY_SECONDS


def _may_be_too_late(scenario, history, change, delay):
    steps_back = sum(each.limit for each in history.happened({"clock_back"}))
    return change.store_time + steps_back + delay + SLACK_SECONDS > _expiry_of(scenario, history, change)


def _is_abandoned(scenario, run):
    """Whether the handler has ignored a cancellation."""
    return run.cancelled and run.result == "ok" and is_deaf(scenario, run) and not _keeps_lock(scenario, run)


def _keeps_lock(scenario, run):
    return scenario.source_of(run.label).lock and run.cancelled in ("timeout", "cancelled")


def _elapsed(history, since, until):
    """Return the most that the store's clock can have advanced between two moments."""
    return until - since + sum(each.limit for each in history.happened({"clock_ahead"}, since, until)) + SLACK_SECONDS


def attempts_are_counted_and_on_time(scenario, history):
    """Only a failure or a lost worker costs an attempt. No run begins before its time, or without a start in the store.

    guide.md: "No crash loses it, its count of attempts or its due time."
    guide.md: "They run again from their beginning, which costs no attempt, if their task has more than one"
    guide.md: "The outage costs no attempt."
    guide.md: "A delayed job becomes due by the store's clock."
    guide.md: "the job waits for that time or for the policy's, whichever is longer"
    guide.md: "without a heartbeat, other workers recover a worker's jobs"
    """
    starts = {(start.label, start.fence): start for start in history.starts()}
    for run in history.runs:
        start = starts.pop((run.label, run.fence), None)
        if start is None or (start.process, start.attempt) != (run.process, run.attempt):
            yield f"{run.label} runs at {run.began:.3f} as attempt {run.attempt}, which the store has not started"
    for label in history.labels():
        task, changes = scenario.task_of(label), history.changes_of(label)
        first_start = next((each.at for each in changes if each.state != "pending"), inf)
        call = history.call_of(label, first_start)
        used, since, wait = 0, call.at, scenario.source_of(call.call).delay if call.call else 0
        for before, change in pairwise(changes):
            if change.state == "running":
                if change.attempt != used + 1:
                    yield f"{label} starts attempt {change.attempt} at {change.at:.3f}, after {used} that count"
                if _elapsed(history, since, change.at) < wait:
                    yield f"{label} starts at {change.at:.3f}, before its delay of {wait} s has passed"
            elif before.state == "dead":
                used, wait = 0, 0
            elif before.state == "running":
                if change.call == "recover" and not _has_lost_worker(history, before, change):
                    yield f"{label} is taken from the live worker {before.process} at {change.at:.3f}"
                run = history.run_of(label, before.fence)
                used, since, wait = history.counted_attempt(before), change.at, 0
                if change.call == "recover":
                    continue
                if run is None:
                    used = change.attempt if task.has_timeout or task.saga_steps else used - 1
                elif run.result in ("snooze", "suspended") or run.cancelled == "shutdown":
                    used -= 1
                    wait = times.THROTTLE_SECONDS if run.result == "snooze" and not run.cancelled else 0
                else:
                    asked = times.THROTTLE_SECONDS if run.result in ("throttle", "retry_later") else 0
                    wait = asked if run.result == "retry_later" else max(asked, task.wait_after(used))
                if run and run.result in ("fail", "throttle", "retry_later", "snooze") and change.state == "pending":
                    yield from _wrong_due_time(scenario, history, run, change, wait)


def _wrong_due_time(scenario, history, run, change, wait):
    # guide.md: "counts from the time when the job was first due. It limits retries, and the waits"
    if run.cancelled:
        return
    if abs(change.due - change.store_time - wait) > SLACK_SECONDS:
        yield f"{run.label} waits {change.due - change.store_time:.3f} s from {change.at:.3f} on, and not {wait} s"
    is_requeued = any(each.call == "requeue" for each in history.changes_of(run.label))
    source = scenario.source_of(run.label)
    # order.md: "count from the moment when a job is free to run"
    is_due_later = is_requeued or source.lock or getattr(source, "after", ()) or scenario.task_of(run.label).waits
    is_limited = scenario.task_of(run.label).has_max_age and not is_due_later
    is_old = run.ended > history.call_of(run.label, run.began).due + times.MAX_AGE_SECONDS + 1
    if is_limited and is_old and not history.happened({"clock_ahead", "clock_back"}):
        yield f"{run.label} is retried at {change.at:.3f}, although it is too old"


def _has_lost_worker(history, start, recovery):
    def happened(kinds):
        return history.happened(kinds, start.at - times.LEASE_SECONDS, recovery.at, start.process)

    silent = sum(each.ended - each.began for each in happened({*SILENCES, "store_away"}))
    # Its last heartbeat can be one interval old when the silence begins, and the next one can follow as late.
    is_silent_for_long = silent > times.LEASE_SECONDS - 2.5 * times.HEARTBEAT_SECONDS
    return bool(happened(DEATHS) or (happened(SILENCES) and is_silent_for_long))


def _overlaps(scenario, history, labels):
    """Yield each run of these jobs that begins beside another one, unless the manual names that as a limit."""
    for one, other in combinations([run for run in history.runs if run.label in labels], 2):
        if other.began < one.ended and not any(_may_linger(scenario, history, run) for run in (one, other)):
            yield f"{other.label} runs at {other.began:.3f} beside {one.label}"


def _may_linger(scenario, history, run):
    end = history.end_of(run.label, run.fence)
    if end is None or end.at > run.ended:
        return False
    if end.call == "recover":
        return bool(history.happened(SILENCES, run.began - times.LEASE_SECONDS, end.at, run.process))
    return is_deaf(scenario, run) and not _keeps_lock(scenario, run)


def locks_keep_jobs_in_order(scenario, history):
    """The jobs of a lock run one at a time, in the order of their enqueue.

    order.md: "A job with a lock runs when the older jobs with that lock have ended."
    order.md: "with one lock run in the order of their enqueue, regardless of their priority"
    order.md: "A job keeps its lock until it succeeds or is dead, also while it is delayed, paused, or waits"
    order.md: "A requeued job runs before the newer jobs that still wait, but after the job that has the lock"
    order.md: "A worker that is frozen or cut off from the store can still write after the next job has begun."
    order.md: "If a handler ignores its timeout or a cancel, its job keeps the lock"
    order.md: "get the lock first if its transaction commits first, or if the store's clock has jumped back."
    """
    for lock in sorted({scenario.source_of(label).lock for label in history.labels()} - {None}):
        labels = [label for label in history.labels() if scenario.source_of(label).lock == lock]
        for text in _overlaps(scenario, history, labels):
            yield f"{text}, with the lock {lock}"
        for label, other in permutations(labels, 2):
            for start in [each for each in history.starts() if each.label == label]:
                if _comes_first(history, other, start):
                    yield f"{label} starts at {start.at:.3f}, while {other} is ahead of it at the lock {lock}"


def _comes_first(history, label, start):
    changes = [each for each in history.changes_of(label) if each.at < start.at]
    if not changes or changes[-1].state in ENDED:
        return False
    deaths = [each.at for each in changes if each.state == "dead"]
    if any(each.state == "running" and each.at > max(deaths, default=0) for each in changes):
        return True
    one, other = changes[0], history.changes_of(start.label)[0]
    return not deaths and one.at < other.at and not history.happened({"clock_back"}, until=other.at)


def dependencies_come_first(scenario, history):
    """A job runs after its dependencies and has their results. It is dead for them only while one of them is dead.

    order.md: "A job with `after=` runs when the named jobs, its **dependencies**, have succeeded."
    order.md: "With `after_end=True`, they may also be dead."
    order.md: "If a dependency is a duplicate by its dedupe key, the job waits for the original."
    order.md: "the jobs that wait for it, directly or through others, are dead with the reason `dependency`."
    order.md: "Requeue the dead dependencies, and those jobs wait again, unless another job has taken their dedupe"
    """
    for job in scenario.jobs:
        needed = [history.job_of(label) for label in job.after]
        enough = ENDED if job.after_end else ("succeeded", "duplicate")
        for run in [run for run in history.runs if run.label == job.label]:
            for label in needed:
                if not any(each.state in enough and each.at < run.began for each in history.changes_of(label)):
                    yield f"{job.label} runs at {run.began:.3f}, before its dependency {label}"
                elif not job.after_end and run.results.get(label) != history.results.get(label):
                    yield f"{job.label} has {run.results.get(label)} as the result of {label}"
        changes = history.changes_of(job.label)
        for death in [each for each in changes if each.reason == "dependency"]:
            moments = [death.at + 1e-9]
            if death is changes[-1] and not scenario.task_of(job.label).dedupe:
                moments.append(inf)
            for at in moments:
                if job.after_end or all(history.state_of(label, at) != "dead" for label in needed):
                    yield f"{job.label} is dead for a dependency at {at:.3f}, and waits for none that is dead"


def steps_are_not_repeated(scenario, history):
    """A step that is recorded does not run again, and each attempt gets its result.

    results.md: "calls the function, and returns after the store has committed its result"
    results.md: "Recorded steps outlast retries, stops, lost workers and requeues."
    results.md: "**A step can run twice** if a crash or timeout comes between effect and record."
    results.md: "A cancelled run records the steps that have returned, and begins no others."
    results.md: "tries again each second, until the job is cancelled or times out"
    """
    for one, later in combinations(history.steps, 2):
        if (one.label, one.name) != (later.label, later.name):
            continue
        what = f"step {one.name} of {one.label}"
        if one.kind == later.kind == "returned" and one.value != later.value:
            yield f"{what} returns {one.value}, and then {later.value}"
        is_repeated = later.kind == "began" and later.fence > one.fence
        if is_repeated and (one.kind == "returned" or (one.kind == "worked" and not _may_lose_record(history, one))):
            yield f"{what} runs again at {later.at:.3f}, after it {one.kind} at {one.at:.3f}"


def _may_lose_record(history, step):
    run, end = history.run_of(step.label, step.fence), history.end_of(step.label, step.fence)
    if end is None or end.call == "recover":
        return True
    return bool(run.cancelled and history.happened(DELAYS, step.at, end.at, run.process))


def one_job_of_a_key_does_the_work(scenario, history):
    """Of the jobs with one idempotency key, one succeeds. Of those with one dedupe key, one is stored at a time.

    guide.md: "one job of each key does the work. The others wait, also for its retries, then succeed"
    guarantees/index.md: "Effects outside the store's database can happen twice: after a crash or a timeout"
    results.md: "A duplicate by idempotency key gets the first job's result, if that is still kept."
    guide.md: "While a job holds a dedupe key, no other job of its task is stored with that key."
    guide.md: "The key is free again at `Until.STARTED`, at `Until.DONE`, or a duration after the enqueue."
    guide.md: "With `idempotency=`, first deploy the new name as an alias, or old workers repeat work."
    guide.md: "they wait until you requeue or purge it"
    guide.md: "keep the old name in `aliases=` until its jobs and idempotency keys are gone."
    """
    for task in scenario.tasks:
        for key in sorted({job.key for job in scenario.jobs}):
            labels = [job.label for job in scenario.jobs if (job.task, job.key) == (task.name, key)]
            if task.is_idempotent:
                yield from _repeated_work(scenario, history, labels)
            if task.dedupe:
                yield from _wrong_duplicates(scenario, history, task.dedupe, labels)


def _repeated_work(scenario, history, labels):
    for text in _overlaps(scenario, history, labels):
        yield f"{text}, with the same idempotency key"
    for step in [each for each in history.steps if each.label in labels and each.kind == "returned"]:
        until = next(
            (each.at for each in history.changes_of(step.label) if each.at > step.at and each.state in ENDED), 0
        )
        for run in [run for run in history.runs if run.label in labels and run.label != step.label]:
            if step.at < run.began < until and step.fence == step.value:
                yield f"{run.label} runs at {run.began:.3f}, while {step.label} has done half the work of its key"
    yield from _twins_of_uninspected(scenario, history, labels)
    ends = [each for each in history.changes if each.label in labels]
    first = next((each for each in ends if each.state == "succeeded"), None)
    for start in history.starts():
        run = history.run_of(start.label, start.fence)
        if run and run.label in labels and first and start.at > first.at:
            yield f"{run.label} runs at {run.began:.3f}, after {first.label} has done the work of its key"
    for end in [each for each in ends if each.state == "duplicate"]:
        if first is None or first.at > end.at:
            yield f"{end.label} is a duplicate, and no job has done the work of its key"
        elif history.results.get(end.label) not in _results_of(scenario, first.label):
            yield f"{end.label} is a duplicate of {first.label}, and has the result {history.results.get(end.label)}"


def _twins_of_uninspected(scenario, history, labels):
    for death in [each for each in history.changes if each.label in labels and each.reason in ("zombie", "timeout")]:
        run = history.run_of(death.label, death.fence)
        if run is None or scenario.task_of(run.label).retry_after_crash:
            continue
        if death.reason == "zombie" or run.ended > death.at:
            freed = [each.at for each in history.changes_of(run.label) if each.at > death.at]
            freed += [each.began for each in history.happened({"purge"}) if each.label == run.label]
            for start in [each for each in history.starts() if each.label in labels and each.at > death.at]:
                if (twin := history.run_of(start.label, start.fence)) and twin.began < min(freed, default=inf):
                    yield f"{twin.label} runs at {twin.began:.3f}, while {run.label} keeps its key for an inspection"


def _wrong_duplicates(scenario, history, until, labels):
    stored = [label for label in history.labels() if label in labels]
    for holder, label in combinations(stored, 2):
        first, insert = history.changes_of(holder)[0], history.changes_of(label)[0]
        states = [each.state for each in history.changes_of(holder) if each.at < insert.at]
        locks = [scenario.source_of(each).lock for each in stored[stored.index(holder) : stored.index(label) + 1]]
        has_lost_key = any(lock and lock != locks[0] for lock in locks)
        is_held = {
            "started": states == ["pending"],
            "debounce": states == ["pending"] and not has_lost_key,
            "done": states[-1] in ACTIVE,
            "window": _elapsed(history, first.at, insert.at) < times.DEDUPE_SECONDS,
        }[until]
        if is_held:
            yield f"{label} is stored at {insert.at:.3f}, while {holder} holds its dedupe key"
    for call in [each for each in history.enqueued if each.label in labels and not each.was_new]:
        changes = history.changes_of(call.job)
        if call.job not in stored or call.label in stored:
            yield f"{call.label} is called a duplicate of {call.job}"
        elif until == "window":
            steps_back = sum(each.limit for each in history.happened({"clock_back"}))
            if call.began - changes[0].at - steps_back > times.DEDUPE_SECONDS:
                yield f"{call.label} is refused after the dedupe key of {call.job} has expired"
        elif history.state_of(call.job, call.began) in ENDED and changes[-1].at < call.began:
            yield f"{call.label} is refused after {call.job} has ended"


def each_occurrence_is_recorded_once(scenario, history):
    """Each occurrence makes one job at its time, or is recorded as skipped or missed for a true reason.

    schedules.md: "Any number of workers makes at most one job for an occurrence, also when they are killed."
    schedules.md: "An occurrence is late after `tolerance`"
    schedules.md: "The others are recorded as `missed`."
    schedules.md: "`Misfire.ALL` runs all within `window`"
    schedules.md: "an occurrence is `skipped` until the schedule's earlier job has succeeded or is dead"
    schedules.md: "each node gets and runs its own job for each occurrence"
    schedules.md: "A lower one is ignored with a warning, so an old build cannot undo the change."
    schedules.md: "Other changes lose no occurrence."
    """
    for schedule in scenario.schedules:
        own = [each for each in history.occurrences if each.schedule == schedule.name]
        for _, group in groupby(sorted(own, key=lambda each: each.scope), lambda each: each.scope):
            occurrences = list(group)
            yield from _gaps(history, schedule, occurrences)
            for occurrence in occurrences:
                yield from _wrong_outcome(scenario, history, schedule, occurrence, occurrences)


def _gaps(history, schedule, occurrences):
    every = schedule.every
    if schedule.new_every and (deploys := history.happened({"new_build"})):
        # Earlier times are not made up, so only the occurrences after the change must be complete.
        since = deploys[0].began + sum(each.limit for each in history.happened({"clock_ahead"}))
        every, occurrences = schedule.new_every, [each for each in occurrences if each.due > since]
    for occurrence, following in pairwise(occurrences):
        if occurrence.due % every or following.due != occurrence.due + occurrence.count * every:
            yield f"{schedule.name} is due every {every} s, and goes from {occurrence.due} to {following.due}"
    for last in occurrences[-1:]:
        due = last.due + last.count * every
        if due + times.TOLERANCE_SECONDS < history.schedules_ended and not history.happened({"crash"}, since=last.due):
            yield f"{schedule.name} has no occurrence from {due} on"


def _wrong_outcome(scenario, history, schedule, occurrence, occurrences):
    what = f"the occurrence of {schedule.name} at {occurrence.due} is {occurrence.outcome}"
    if occurrence.outcome == "missed":
        is_late = occurrence.recorded - occurrence.due > times.TOLERANCE_SECONDS
        causes = history.happened({*DELAYS, *DEATHS, *STOPS, "down", "clock_ahead", "clock_back"})
        age = (
            occurrence.recorded
            - occurrence.due
            - (occurrence.count - 1) * min(schedule.every, schedule.new_every or inf)
        )
        is_too_old = schedule.has_window and age > times.WINDOW_SECONDS - SLACK_SECONDS
        if (schedule.misfire == "all" and not is_too_old) or not is_late or not causes:
            yield f"{what} without a reason"
        beside = [each for each in occurrences if abs(each.recorded - occurrence.recorded) < SLACK_SECONDS]
        if schedule.misfire == "latest" and not is_too_old and all(each.outcome == "missed" for each in beside):
            yield f"{what}, and no later one has run in its place"
    elif occurrence.outcome == "skipped":
        changes = history.changes_of(occurrence.label)
        has_ended = not changes or (changes[-1].state in ENDED and changes[-1].store_time < occurrence.due)
        if schedule.may_overlap or (has_ended and not history.happened({"clock_back"})):
            yield f"{what}, although no job was in its way"
    elif not (changes := history.changes_of(occurrence.label)):
        yield f"{what}, and has no job"
    else:
        if changes[0].store_time < occurrence.due:
            yield f"{what} before its time"
        yield from _wrongly_late(history, schedule, occurrence, occurrences, what)
        earlier = [each.label for each in occurrences if each.outcome == "made" and each.due < occurrence.due]
        if not schedule.may_overlap and any(history.state_of(label, changes[0].at) in ACTIVE for label in earlier):
            yield f"{what}, although an earlier job has not ended"
        for run in [run for run in history.runs if run.label == occurrence.label and schedule.is_on_each_node]:
            if occurrence.scope != f"node/{run.process.partition('.')[0]}":
                yield f"{what} for {occurrence.scope}, and runs on {run.process}"


def _wrongly_late(history, schedule, occurrence, occurrences, what):
    # schedules.md: "is the occurrence in UTC, also in a late run or a retry"
    for run in [run for run in history.runs if run.label == occurrence.label and run.scheduled_for != occurrence.due]:
        yield f"{what}, and its job is scheduled for {run.scheduled_for}"
    lateness, made = occurrence.recorded - occurrence.due, history.changes_of(occurrence.label)[0].at
    if history.happened({"clock_ahead", "clock_back"}, until=made):
        return
    if lateness > 1.5 and not history.happened({*DELAYS, *DEATHS, *STOPS, "down"}, until=made):
        yield f"{what} {lateness:.1f} s late"
    if lateness < times.TOLERANCE_SECONDS + SLACK_SECONDS:
        return
    # schedules.md: "`Misfire.SKIP` runs none."
    # schedules.md: "runs only the newest within `window`"
    newer = [
        each for each in occurrences if occurrence.due < each.due < occurrence.recorded - times.TOLERANCE_SECONDS - 1
    ]
    is_too_old = schedule.has_window and lateness > times.WINDOW_SECONDS + SLACK_SECONDS
    if is_too_old or schedule.misfire == "skip" or (schedule.misfire == "latest" and newer):
        yield f"{what}, although it is {lateness:.1f} s late"


def operators_are_obeyed(scenario, history):
    """A pause, a cap and a cancellation keep jobs from starting.

    operating.md: "No job starts while its queue is paused or has reached its cap of running jobs."
    operating.md: "A new cap applies from the next fetch."
    operating.md: "a waiting job is dead at once; a running one is cancelled within about a second"
    """
    for start in history.starts():
        queue = scenario.task_of(start.label).queue
        if any(pause.label == queue for pause in history.happened({"pause"}, start.at, start.at)):
            yield f"{start.label} starts at {start.at:.3f}, while its queue is paused"
        if any(cap.label == queue and cap.began < start.fetched for cap in history.happened({"cap"}, start.at)):
            others = [
                each for each in history.labels() if each != start.label and scenario.task_of(each).queue == queue
            ]
            if any(history.state_of(label, start.at + 1e-9) == "running" for label in others):
                yield f"{start.label} starts at {start.at:.3f}, while its queue has reached its cap"
    for cancel in history.happened({"cancel_done", "cancel_requested"}):
        end = next((each for each in history.changes_of(cancel.label) if each.at > cancel.began), None)
        if end is None or end.state not in ENDED or (cancel.kind == "cancel_done" and end.call != "cancel"):
            yield f"{cancel.label} goes on after it was cancelled at {cancel.began:.3f}"
        elif cancel.kind == "cancel_requested" and (run := history.run_of(cancel.label, end.fence)):
            since = max(cancel.began, run.began)
            is_late = run.ended > since + 1.5 + 3 * scenario.round_trip and run.result != "killed"
            is_delayed = history.happened(DELAYS, since - times.HEARTBEAT_SECONDS, run.ended, run.process)
            if is_late and not is_delayed and not is_deaf(scenario, run):
                yield f"{run.label} runs until {run.ended:.3f}, after it was cancelled at {cancel.began:.3f}"


def stops_are_orderly(scenario, history):
    """A stop gives handlers their time, keeps its limit, and leaves no task. No error escapes from acemq.

    guide.md: "A stopping worker cancels running jobs 5 s before its time limit."
    guide.md: "Give a worker 5 s beyond its limit"
    """
    yield from history.errors
    yield from history.leftovers
    for stop in history.happened(STOPS):
        is_frozen = history.happened({"freeze"}, stop.began, stop.ended, stop.process)
        if stop.ended - stop.began > times.DRAIN_SECONDS + 5 and not is_frozen:
            yield f"{stop.process} takes {stop.ended - stop.began:.1f} s to stop"
        runs = [run for run in history.runs if run.process == stop.process]
        for run in [run for run in runs if run.cancelled == "shutdown"]:
            if run.ended < stop.began + times.DRAIN_SECONDS - times.GRACE_SECONDS - SLACK_SECONDS:
                yield f"{run.label} is cancelled {run.ended - stop.began:.1f} s after the stop began"
        is_delayed = history.happened(DELAYS, stop.began - times.HEARTBEAT_SECONDS, stop.ended, stop.process)
        if stop.kind != "stop" and not is_delayed and not any(is_deaf(scenario, run) for run in runs):
            yield f"{stop.process} leaves jobs behind at its stop, although nothing has hindered it"


def calls_keep_their_options(scenario, history):
    """A job runs with its last call, and not after the expiry of that. Debounce loses no call.

    guide.md: "the waiting job gets the new arguments, headers, group, due time, expiry and timeout"
    guide.md: "If it has already started, or if the new call names a lock that it lacks, both jobs run."
    guide.md: "No run begins after `expires_at`, or later than `expires_in` after the enqueue"
    guide.md: "A slow response of the store can delay a run beyond that."
    guide.md: "A requeue removes the expiry."
    """
    for each in history.enqueued:
        is_stored = any((call.label, call.call) == (each.job, each.label) for call in history.calls)
        if scenario.task_of(each.label).dedupe == "debounce" and not is_stored:
            yield f"the call of {each.label} has not reached {each.job}"
        if is_stored and (lock := scenario.source_of(each.label).lock) and lock != scenario.source_of(each.job).lock:
            yield f"the call of {each.label} has reached {each.job}, which lacks its lock"
    for call in history.calls:
        if any(each.label == call.label and each.at < call.at for each in history.starts()):
            yield f"{call.label} gets the call of {call.call} at {call.at:.3f}, after its start"
        if call.call and abs(call.store_time + scenario.source_of(call.call).delay - call.due) > SLACK_SECONDS:
            yield f"{call.label} is due at {call.due:.3f}, which is not the delay of {call.call}"
    for start in history.starts():
        call, run = history.call_of(start.label, start.at), history.run_of(start.label, start.fence)
        if run and run.key != (scenario.source_of(call.call).key if call.call else ""):
            yield f"{run.label} runs with the argument {run.key!r}"
        if run and run.call != call.call:
            yield f"{run.label} runs with the call of {run.call}, and not with that of {call.call}"
        fetched = start.store_time - _elapsed(history, start.fetched, start.at)
        is_named = any(each.label == start.label for each in history.happened({"requeue"}, until=start.at))
        has_come_back = any(each.call == "requeue" for each in history.changes_of(start.label))
        if run and fetched > _expiry_of(scenario, history, start) and not (is_named and has_come_back):
            yield f"{run.label} runs at {run.began:.3f}, after its expiry"


def sagas_are_done_or_undone(scenario, history):
    """A saga does all its steps or undoes them, for a true reason. Otherwise operators see it as half done.

    sagas.md: "A saga ends with all steps done, with all undone, or is shown as half done."
    sagas.md: "Steps are undone in reverse order. Once the undoing has begun, no step runs again"
    sagas.md: "A recorded step or undo does not run again. One that a crash or a stop has interrupted does"
    sagas.md: "A cancel lets the running step end, and then undoes the saga."
    sagas.md: "**The failed step is not undone.**"
    sagas.md: "the saga ends as `unresolved`"
    sagas.md: "Each undo function has the attempts of `retry=` too, and holds no worker between them."
    sagas.md: "After it, the running step may end, and then the undoing begins."
    """
    for label in history.labels():
        if _is_saga(scenario, label):
            yield from violations_of_saga(scenario, history, label)


RULES = {
    1: each_job_ends_as_its_handler_says,
    2: attempts_are_counted_and_on_time,
    3: locks_keep_jobs_in_order,
    4: dependencies_come_first,
    5: steps_are_not_repeated,
    6: one_job_of_a_key_does_the_work,
    7: each_occurrence_is_recorded_once,
    8: operators_are_obeyed,
    9: stops_are_orderly,
    10: calls_keep_their_options,
    11: sagas_are_done_or_undone,
    12: workers.handlers_are_cancelled_for_a_cause,
    13: workers.due_jobs_start_in_order,
    14: waits.waits_end_once_and_on_time,
    15: groups.groups_take_turns,
    16: hooks.each_death_gets_one_hook,
    17: groups.groups_keep_their_rates,
}
