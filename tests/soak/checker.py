"""Checks the history line by line, and keeps only the work that has not ended.

A piece of work has the id `{flow}/{key}/{number}`. A key has one sender, which counts from 0 and sends a number only
after the one before it is accepted. So a number that was sent and is no longer open has ended.

| line | written |
|---|---|
| `sending`, `accepted` | before the first try to send, and after the one that succeeded |
| `handled` | by the handler of a message, as its last act; `step:{n}` by a step of a pipeline |
| `began` | by a run of a job, with its fencing token |
| `call:{name}` | by a run of a job or saga, with its token, just before acemq records that call |
| `part:{name}` | as a step of a workflow or a member of a group begins, with the token of its run |
| `done:{name}` | by a workflow after acemq has recorded the step; by a member as its last act |
| `offered:{value}` | by the child job of a workflow, before it sends a signal |
| `signal:{value}` | by the child and by the workflow: the signal that counts, as acemq tells each, or `timeout` |
| `asleep`, `awake` | by a workflow, around its sleep |
| `joined:{results}` | by the job that follows the members of a group, with their results |
| `ended:{outcome}` | by the job that waits for it, with the token in its stored result |
| `delayed:{seconds}` | by each worker, for a job that the store holds back so much longer before its next attempt |
| `occurrence` | by a job of the schedule, as `{second}/{job id}` |
| `memory` | by each worker: the blocks of Python's allocator, the MB that `malloc` has given out, and those in gaps |
| `killed`, `due` | by the runner: the sender that it has killed, and the seconds in which the schedule was due |
| `fault:begins`, `fault:ends` | by the runner, as `{victim}/{text}`. The victim is a server or a sender |
| `tick` | by the runner, twice a second, so that time passes although no worker writes |

All processes append to one file, so the order of the lines is that of time.
"""

from collections import Counter, defaultdict
from dataclasses import dataclass, field

MESSAGE_FLOWS = ("outbox", "ordered", "pipeline")
JOB_FLOWS = ("job", "saga", "workflow", "group")
FLOWS = (*MESSAGE_FLOWS, *JOB_FLOWS)
ORDERED_FLOWS = ("outbox", "ordered", "job")
SERVERS = ("broker", "database")
PIPELINE_STEPS = 3
WORKFLOW_CALLS = {"prepare", "ship", "finish"}
SLEEP_SECONDS = 1
CLOCK_TOLERANCE_SECONDS = 0.01
"""A store counts whole milliseconds, on another clock than the history."""
GROUP_MEMBERS = 4
GROUP_CAP = 2
MAX_STANDSTILL_SECONDS = 60
MAX_DELAY_SECONDS = 1440
"""The longest that a store delays a recovered job."""
SAGA_CALLS = {
    "succeeded": ["pay", "reserve", "book"],
    "compensated": ["pay", "reserve", "fail", "release", "refund"],
}

RULES = {
    "lost": (
        'outbox.md: "A message is published at least once if its transaction was committed"',
        'pipeline.md: "Each step handles a message at least once."',
        'guide.md: "No crash loses it"',
    ),
    "out of order": (
        'ordered.md: "Messages with the same key succeed in the order in which the broker received them."',
        'outbox.md: "Messages with the same key keep the order of their commits to each destination."',
        'pipeline.md: "A run passes each step of its route in order, and skips none."',
        'order.md: "Jobs with one lock run in the order of their enqueue"',
    ),
    "handled without a commit": ('outbox.md: "Otherwise it is not published."',),
    "writes without a lease": ('guide.md: "A worker that has lost a job cannot change it"',),
    "half-done sagas": (
        'sagas.md: "Steps are undone in reverse order."',
        'sagas.md: "A recorded step or undo does not run again."',
    ),
    "recorded steps run again": ('waiting.md: "its recorded steps and waits return at once"',),
    "wrong signals": (
        'waiting.md: "Of several with one name, the first counts"',
        'waiting.md: "exactly one of them counts. The late signal is refused"',
    ),
    "sleeps that ended early": ('waiting.md: "after the duration, or at once if that is negative"',),
    "incomplete groups": ('order.md: "runs when the named jobs, its **dependencies**, have succeeded."',),
    "groups above their cap": ('limits.md: "limits the running jobs of each of its groups, on all workers"',),
    "missed occurrences": ('schedules.md: "`Misfire.ALL` runs all within `window`"',),
    "doubled occurrences": ('schedules.md: "Any number of workers makes at most one job for an occurrence"',),
    "standstills": (),
    "senders that never recovered": (),
    "workers that crashed": (),
}
"""Each kind of violation, with the sentences of the manual that exclude it."""

MAX_EXAMPLES = 5


@dataclass(slots=True)
class _Work:
    sent_at: int
    is_accepted: bool = False
    steps: int = 0
    fence: int = 0
    """The highest fencing token under which it has run."""
    calls: list[str] = field(default_factory=list)
    still_seconds: float = 0.0
    """Since it last came further. To repeat a step is no progress."""
    due_at: int = 0
    seen: dict[str, dict[int, int]] = field(default_factory=dict)
    """Of a workflow or group: by kind of line and fencing token, the time of the first such line."""

    def remember(self, line):
        if line.what not in self.seen:
            self.still_seconds = 0.0
        self.seen.setdefault(line.what, {}).setdefault(line.attempt, line.at)

    def fences(self, what):
        return self.seen.get(what, {})


class Checker:
    def __init__(self):
        self.counts = {flow: Counter() for flow in (*FLOWS, "schedule")}
        """By flow: `accepted`, `handled`, `doubled` and `lost`."""
        self.violations = Counter()
        self.examples = defaultdict(list)
        self.longest_wait_seconds = 0.0
        self.longest_standstill = (0.0, "")
        """The seconds, and the id of the work."""
        self.longest_delay_seconds = 0.0
        self.last_due_at = 0
        """When the last of the delayed jobs is due."""
        self.ready = set()
        self._open = {flow: {} for flow in FLOWS}
        self._sent = {}
        """By flow and key, how many numbers were sent."""
        self._dead_senders = set()
        self._in_doubt = Counter()
        self._late_runs = set()
        """Runs that have tried to write after a later run had begun. Only a lost lease adds one."""
        self._occurrences = {}
        self._due = range(0)
        self._schedule = _Work(0)
        self._faults = Counter()
        """By victim, how many are under way."""
        self._ticked_at = None

    def read(self, lines):
        for line in lines:
            what, _, detail = line.what.partition(":")
            getattr(self, f"_on_{what}")(line, detail)

    def backlog(self, flow):
        return max(len(self._open[flow]) - self._in_doubt[flow], 0)

    @property
    def late_writes(self):
        return len(self._late_runs)

    def unfinished(self):
        """Return the kind of violation, the flow and the id of all that is still owed."""
        owed = [("missed occurrences", "schedule", str(each)) for each in self._due if each not in self._occurrences]
        for flow, works in self._open.items():
            for id, work in works.items():
                if flow == "saga" and work.calls:
                    owed.append(("half-done sagas", flow, id))
                elif _has_arrived(work):
                    owed.append(("lost", flow, id))
                elif not self._is_in_doubt(id, work):
                    owed.append(("senders that never recovered", flow, id))
        return owed

    def finish(self):
        """Count what is still owed as violations."""
        for kind, flow, id in self.unfinished():
            self.violate(kind, id, flow)

    def violate(self, kind, example, flow=None):
        assert kind in RULES
        self.violations[kind] += 1
        if len(self.examples[kind]) < MAX_EXAMPLES:
            self.examples[kind].append(example)
        if flow and kind in ("lost", "missed occurrences"):
            self.counts[flow]["lost"] += 1

    # Senders and the runner

    def _on_sending(self, line, _):
        flow, key, number = _parts(line.id)
        self._sent[flow, key] = number + 1
        self._open[flow][line.id] = _Work(line.at)

    def _on_accepted(self, line, _):
        flow = _flow(line.id)
        self.counts[flow]["accepted"] += 1
        if work := self._open[flow].get(line.id):
            work.is_accepted, work.still_seconds = True, 0.0

    def _on_ready(self, line, _):
        self.ready.add(line.pid)

    def _on_killed(self, line, _):
        self._dead_senders.add(line.id)
        for flow, works in self._open.items():
            self._in_doubt[flow] = sum(self._is_in_doubt(id, work) for id, work in works.items())

    def _on_due(self, line, _):
        self._due = range(*map(int, line.id.split("/")))

    def _on_memory(self, line, _):
        """Only for the person who reads the history."""

    _on_halted = _on_memory

    # Standstills

    def _on_fault(self, line, edge):
        self._on_tick(line, "")
        self._faults[line.id.partition("/")[0]] += 1 if edge == "begins" else -1

    def _on_delayed(self, line, text):
        self.longest_delay_seconds = max(self.longest_delay_seconds, seconds := float(text))
        if seconds <= MAX_DELAY_SECONDS:
            due_at = line.at + int(seconds * 1e9)
            self.last_due_at = max(self.last_due_at, due_at)
            if work := self._open.get(_flow(line.id), {}).get(line.id):
                work.due_at = max(work.due_at, due_at)

    def _on_tick(self, line, _):
        """Each piece of work has its own clock, so that the progress of others cannot hide it.

        Faults overlap, so a clock that each of them resets would never reach the limit. Only the outage of a server
        stops the clocks, and it resets none. During any other fault, the remaining workers must take over.
        """
        before, self._ticked_at = self._ticked_at, line.at
        if before is None or any(self._faults[server] for server in SERVERS):
            return
        seconds = (line.at - before) / 1e9
        due = [(id, work) for works in self._open.values() for id, work in works.items() if self._can_move(id, work)]
        for id, work in [*due, ("schedule", self._schedule)] if self._occurrences else due:
            if work.still_seconds < MAX_STANDSTILL_SECONDS <= work.still_seconds + seconds:
                self.violate("standstills", id)
            work.still_seconds += seconds
            self.longest_standstill = max(self.longest_standstill, (work.still_seconds, id))

    def _can_move(self, id, work):
        """Not while it waits for its due time or for earlier work of its key, or only a sender with a fault has it."""
        if work.due_at > self._ticked_at or (_flow(id) in ORDERED_FLOWS and self._work_before(id)):
            return False
        return _has_arrived(work) or not (self._is_in_doubt(id, work) or self._faults[_sender_of(id)])

    # Messages

    def _on_handled(self, line, _):
        if self._work_of(line):
            if self._work_before(line.id):
                self.violate("out of order", line.id)
            self._close(line)

    def _on_step(self, line, number):
        if not (work := self._work_of(line)):
            return
        step = int(number)
        if step <= work.steps:
            self.counts["pipeline"]["doubled"] += 1
            return
        if step > work.steps + 1:
            self.violate("out of order", line.id)
        work.steps, work.still_seconds = step, 0.0
        if step == PIPELINE_STEPS:
            self._close(line)

    # Jobs and sagas

    def _on_began(self, line, _):
        if work := self._work_of(line):
            before = self._work_before(line.id)
            if not work.fence and before and "finish" not in before.calls:
                self.violate("out of order", line.id)
            self._note_run(line, work)

    def _on_call(self, line, name):
        work, run = self._open[_flow(line.id)].get(line.id), (line.id, line.attempt)
        if run in self._late_runs:  # it continues only if the store has accepted its last call
            self.violate("writes without a lease", line.id)
        if work is None or line.attempt < work.fence:
            self._late_runs.add(run)
            return
        if line.attempt > work.fence:
            self._note_run(line, work)
        if work.calls[-1:] != [name]:
            work.calls.append(name)
            work.still_seconds = 0.0

    def _on_ended(self, line, outcome):
        flow = _flow(line.id)
        if not (work := self._open[flow].get(line.id)):
            return  # the job that writes this line can run twice, too
        if flow == "saga":
            if work.calls != SAGA_CALLS.get(outcome):
                self.violate("half-done sagas", f"{line.id} is {outcome} after {', '.join(work.calls)}")
        elif outcome != "succeeded":
            self.violate("lost", f"{line.id} is dead as {outcome}", flow)
            del self._open[flow][line.id]
            return
        elif line.attempt != work.fence:
            self.violate("writes without a lease", f"{line.id} has the result of an earlier run")
        elif flow == "workflow" and set(work.calls) != WORKFLOW_CALLS:
            self.violate("lost", f"{line.id} has succeeded after {', '.join(work.calls)}", flow)
        self._close(line)

    def _on_occurrence(self, line, _):
        second, job = line.id.split("/")
        counts, first = self.counts["schedule"], self._occurrences.get(int(second))
        if first is None:
            self._occurrences[int(second)] = job
            counts["handled"] += 1
            self._schedule.still_seconds = 0.0
        elif first == job:
            counts["doubled"] += 1
        else:
            self.violate("doubled occurrences", line.id)

    def _note_run(self, line, work):
        if work.fence and _flow(line.id) != "workflow":  # that runs again after each wait
            self.counts[_flow(line.id)]["doubled"] += 1
        work.fence = max(work.fence, line.attempt)

    # Workflows and groups

    def _remember(self, line, _=""):
        """Return the work, if it is open. A run that has lost its lease can write after the end."""
        if work := self._open[_flow(line.id)].get(line.id):
            work.remember(line)
        return work

    _on_done = _on_offered = _on_asleep = _remember

    def _on_part(self, line, name):
        if not (work := self._work_of(line)):
            return
        flow = _flow(line.id)
        if work.fences(line.what):
            self.counts[flow]["doubled"] += 1
        if flow == "workflow" and any(fence <= line.attempt for fence in work.fences(f"done:{name}")):
            self.violate("recorded steps run again", f"{name} of {line.id}")
        work.remember(line)

    def _on_signal(self, line, value):
        if work := self._remember(line):
            told = [each for each in work.seen if each.startswith("signal:")]
            if len(told) > 1 or (value != "timeout" and not work.fences(f"offered:{value}")):
                self.violate("wrong signals", f"{line.id} has {', '.join(told)}")

    def _on_awake(self, line, _):
        if work := self._remember(line):
            slept = (line.at - min(work.fences("asleep").values())) / 1e9
            if slept < SLEEP_SECONDS - CLOCK_TOLERANCE_SECONDS:
                self.violate("sleeps that ended early", f"{line.id} after {slept:.2f} s")

    def _on_joined(self, line, results):
        """A member returns `{its number}.{its token}`."""
        if not (work := self._work_of(line)):
            return
        runs = [tuple(map(int, each.split("."))) for each in results.split("+") if each]
        if [number for number, fence in runs if fence in work.fences(f"done:{number}")] != [*range(GROUP_MEMBERS)]:
            self.violate("incomplete groups", f"{line.id} has the results {results}")
        elif any(fence < max(work.fences(f"part:{number}")) for number, fence in runs):
            self.violate("writes without a lease", f"{line.id} has the result of an earlier run")
        else:
            # Only the runs whose results are stored have surely had their leases all the time.
            spans = [(work.seen[f"part:{number}"][fence], work.seen[f"done:{number}"][fence]) for number, fence in runs]
            if any(sum(began <= at < done for began, done in spans) > GROUP_CAP for at, _ in spans):
                self.violate("groups above their cap", line.id)
        self._close(line)

    # Open work

    def _work_of(self, line):
        """Return the open work. Otherwise count the line as a duplicate, or as work that was never sent."""
        flow, key, number = _parts(line.id)
        if work := self._open[flow].get(line.id):
            return work
        if number < self._sent.get((flow, key), 0):
            self.counts[flow]["doubled"] += 1
        else:
            self.violate("handled without a commit", line.id)
        return None

    def _is_in_doubt(self, id, work):
        """Whether its sender was killed before it was accepted. It may then arrive or not."""
        return not work.is_accepted and _sender_of(id) in self._dead_senders

    def _work_before(self, id):
        flow, key, number = _parts(id)
        return self._open[flow].get(f"{flow}/{key}/{number - 1}")

    def _close(self, line):
        flow = _flow(line.id)
        work = self._open[flow].pop(line.id)
        self.counts[flow]["handled"] += 1
        self.longest_wait_seconds = max(self.longest_wait_seconds, (line.at - work.sent_at) / 1e9)


def _has_arrived(work):
    return bool(work.is_accepted or work.steps or work.fence or work.seen)


def _parts(id):
    flow, key, number = id.split("/")
    return flow, key, int(number)


def _flow(id):
    return id.partition("/")[0]


def _sender_of(id):
    """A key is `{sender}-{n}`."""
    return _parts(id)[1].rpartition("-")[0]
