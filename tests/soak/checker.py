"""Checks the history line by line, and keeps only the work that has not ended.

A piece of work has the id `{flow}/{key}/{number}`. A key has one sender, which counts from 0 and sends a number only
after the one before it is accepted. So a number that was sent and is no longer open has ended.

| line | written |
|---|---|
| `sending`, `accepted` | before the first try to send, and after the one that succeeded |
| `handled` | by the handler of a message, as its last act; `step:{n}` by a step of a pipeline |
| `began` | by a run of a job, with its fencing token |
| `call:{name}` | by a run of a job or saga, with its token, just before acemq records that call |
| `ended:{outcome}` | by the job that waits for it, with the token in its stored result |
| `occurrence` | by a job of the schedule, as `{second}/{job id}` |
| `memory` | by each worker: the blocks of Python's allocator, and the MB that `malloc` has given out |
| `killed`, `due` | by the runner: the sender that it has killed, and the seconds in which the schedule was due |

All processes append to one file, so the order of the lines is that of time.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field

MESSAGE_FLOWS = ("outbox", "ordered", "pipeline")
FLOWS = (*MESSAGE_FLOWS, "job", "saga")
PIPELINE_STEPS = 3
SAGA_CALLS = {
    "succeeded": ["pay", "reserve", "book"],
    "compensated": ["pay", "reserve", "fail", "release", "refund"],
}

RULES = {
    "lost": (
        'patterns/outbox.md: "A message is published at least once if its transaction was committed"',
        'patterns/pipeline.md: "Each step handles a message at least once."',
        'jobs/guide.md: "No crash loses it"',
    ),
    "out of order": (
        'patterns/ordered.md: "Messages with the same key succeed in the order in which the broker received them."',
        'patterns/outbox.md: "Messages with the same key keep the order of their commits."',
        'patterns/pipeline.md: "A run passes each step of its route in order, and skips none."',
        'jobs/order.md: "Jobs with one lock run in the order of their enqueue"',
    ),
    "handled without a commit": ('patterns/outbox.md: "Otherwise it is not published."',),
    "writes without a lease": ('jobs/guide.md: "A worker that has lost a job cannot change it"',),
    "half-done sagas": (
        'jobs/sagas.md: "Steps are undone in reverse order."',
        'jobs/sagas.md: "A recorded step or undo does not run again."',
    ),
    "missed occurrences": ('jobs/schedules.md: "`Misfire.ALL` runs all within `window`"',),
    "doubled occurrences": ('jobs/schedules.md: "Any number of workers makes at most one job for an occurrence"',),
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


class Checker:
    def __init__(self):
        self.counts = {flow: Counter() for flow in (*FLOWS, "schedule")}
        """By flow: `accepted`, `handled`, `doubled` and `lost`."""
        self.violations = Counter()
        self.examples = defaultdict(list)
        self.longest_wait_seconds = 0.0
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
                elif work.is_accepted or work.steps or work.fence:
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
            work.is_accepted = True

    def _on_ready(self, line, _):
        self.ready.add(line.pid)

    def _on_killed(self, line, _):
        self._dead_senders.add(line.id)
        for flow, works in self._open.items():
            self._in_doubt[flow] = sum(self._is_in_doubt(id, work) for id, work in works.items())

    def _on_due(self, line, _):
        self._due = range(*map(int, line.id.split("/")))

    def _on_fault(self, line, _):
        """Only for the person who reads the history."""

    _on_memory = _on_fault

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
        work.steps = step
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
        self._close(line)

    def _on_occurrence(self, line, _):
        second, job = line.id.split("/")
        counts, first = self.counts["schedule"], self._occurrences.get(int(second))
        if first is None:
            self._occurrences[int(second)] = job
            counts["handled"] += 1
        elif first == job:
            counts["doubled"] += 1
        else:
            self.violate("doubled occurrences", line.id)

    def _note_run(self, line, work):
        if work.fence:
            self.counts[_flow(line.id)]["doubled"] += 1
        work.fence = max(work.fence, line.attempt)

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


def _parts(id):
    flow, key, number = id.split("/")
    return flow, key, int(number)


def _flow(id):
    return id.partition("/")[0]


def _sender_of(id):
    """A key is `{sender}-{n}`."""
    return _parts(id)[1].rpartition("-")[0]
