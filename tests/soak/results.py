"""The figures of a run, and the manual's table, which adds up the stored runs."""

from collections import Counter
from pathlib import Path
from statistics import median

import msgspec

from benches.page import table
from benches.results import about
from tests.soak.checker import JOB_FLOWS, MESSAGE_FLOWS, RULES

STORED = Path(__file__).with_name("stored")

MIN_GROWTH_SECONDS = 600
"""Pools and caches fill during the first minutes, so a shorter run cannot tell a leak."""
MAX_MEMORY_GROWTH = 0.1
MAX_MORE_FILES = 10
"""Pools open and close this many connections with the load."""


class Growth(msgspec.Struct, frozen=True):
    """A figure of the first half of a run, and the same figure of its second half."""

    early: float
    late: float

    @classmethod
    def of(cls, samples):
        """Return the medians of the second and of the last quarter."""
        quarter = max(len(samples) // 4, 1)
        return cls(median(samples[quarter : 2 * quarter] or samples), median(samples[-quarter:]))

    def __str__(self):
        return f"{self.early:.0f} → {self.late:.0f}"


class Result(msgspec.Struct, frozen=True, kw_only=True):
    broker: str
    database: str
    seed: int
    date: str
    commit: str
    cpus: int
    seconds: float
    """The time of sending and killing."""
    kills: dict[str, int]
    counts: dict[str, dict[str, int]]
    violations: dict[str, int]
    examples: dict[str, list[str]]
    late_writes: int
    """Writes that a run of a job tried after its next run had begun. Without any, the fencing was not tested."""
    longest_wait_seconds: float
    longest_standstill_seconds: float | None = None
    longest_standstill_of: str = ""
    longest_delay_seconds: float | None = None
    rate: float | None = None
    """Messages a second that the senders offer."""
    paused_seconds: float | None = None
    """The time in which the senders of any flow paused, because its backlog was full."""
    megabytes: Growth
    files: Growth
    megabytes_on_disk: int

    @property
    def failures(self):
        found = [
            f"{kind}: {count:,}, such as {'; '.join(self.examples[kind])}" for kind, count in self.violations.items()
        ]
        if self.seconds >= MIN_GROWTH_SECONDS:
            if self.megabytes.late > self.megabytes.early * (1 + MAX_MEMORY_GROWTH):
                found.append(f"memory grows: {self.megabytes} MB")
            if self.files.late > self.files.early + MAX_MORE_FILES:
                found.append(f"file handles grow: {self.files}")
        return found

    def count(self, what, flows=MESSAGE_FLOWS):
        return sum(self.counts.get(flow, {}).get(what, 0) for flow in flows)

    def store(self, folder=STORED):
        folder.mkdir(exist_ok=True)
        path = folder / f"{file_stem(self.broker)}-{self.seed}.json"
        path.write_bytes(msgspec.json.format(msgspec.json.encode(self), indent=2) + b"\n")

    def __str__(self):
        head = f"{self.broker}, seed {self.seed}: {self.count('accepted') / self.seconds:,.0f} messages a second"
        rows = [f"  {name:44}{cell([self]):>12}" for name, cell in _rows([self])]
        notes = [f"  {'servers on disk, MB':44}{self.megabytes_on_disk:>12,}"]
        notes.append(f"The longest standstill was that of {self.longest_standstill_of}.")
        if self.seconds < MIN_GROWTH_SECONDS:
            notes.append(f"Growth is judged only in runs of {MIN_GROWTH_SECONDS // 60} minutes or more.")
        return "\n".join([head, *rows, *notes, *([f"FAILED: {each}" for each in self.failures] or ["passed"])])


def file_stem(broker):
    return broker.split()[0].lower() + ("-cluster" if broker.endswith("nodes") else "")


def stored_runs(folder=STORED):
    results = [msgspec.json.decode(path.read_bytes(), type=Result) for path in sorted(folder.glob("*.json"))]
    if not results:
        raise ValueError('no run of the soak is stored; run make soak ARGS="--store"')
    return results


def stored_headline(folder=STORED):
    """Return the sentence of the README."""
    results = stored_runs(folder)
    faults = Counter()
    for run in results:
        for kind, count in run.kills.items():
            faults[kind.split()[-1]] += count
    messages = sum(run.count("accepted") for run in results)
    broken = sum(sum(run.violations.values()) for run in results)
    verdict = "None was lost, and each key kept its order."
    if broken:
        verdict = f"A guarantee was broken {broken:,} times."
    return (
        f"In the [soak test](docs/reference/soak.md), {about(messages)} messages went through outboxes,\n"
        f"ordered queues and pipelines on {names_of_brokers(results)}. Meanwhile, servers and workers were killed\n"
        f"{faults['killed']:,} times and frozen {faults['frozen']:,} times, and connections were cut or went silent "
        f"{faults['cut'] + faults['silent']:,} times.\n{verdict}"
    )


def origin_of(runs):
    """Say when, at which commit and on what the runs or days were measured."""

    def each(texts):
        return " or ".join(sorted(set(texts)))

    return (
        f"Measured on {each(run.date for run in runs)} at {each(f'`{run.commit}`' for run in runs)}, "
        f"with {each(run.database for run in runs)} as the database, "
        f"on {each(str(run.cpus) for run in runs)} CPUs."
    )


def origins_of(runs, days):
    """Return a list with an item for the runs of each commit, and one for the days."""
    by_commit = {run.commit: [each for each in runs if each.commit == run.commit] for run in runs}
    items = [
        f"- **The soak on {' and '.join(run.broker for run in same)}.** {origin_of(same)}"
        for same in by_commit.values()
    ]
    return "\n".join([*items, f"- **The bad day.** {origin_of(days)}"])


def names_of_brokers(runs):
    *others, last = sorted({run.broker.split()[0] for run in runs})
    return f"{', '.join(others)} and {last}" if others else last


def stored_table(folder=STORED):
    """Return a column for each broker, and one for all runs."""
    results = stored_runs(folder)
    columns = {each.broker: [run for run in results if run.broker == each.broker] for each in results} | {
        "all": results
    }
    return table(("", *columns), [(name, *map(cell, columns.values())) for name, cell in _rows(results)])


def _rows(results):
    """Return the name of each row, and the function that makes its cell from some runs."""

    def total(figure, combine=sum):
        return lambda runs: "–" if None in map(figure, runs) else f"{combine(map(figure, runs)):,.0f}"

    def violations(kind):
        return total(lambda run: None if kind == "standstills" and not run.rate else run.violations.get(kind, 0))

    def count(what, *flows):
        return total(lambda run: run.count(what, flows))

    def steepest(growth):
        return lambda runs: str(max(map(growth, runs), key=lambda each: each.late - each.early))

    kinds = sorted({kind for run in results for kind in run.kills})
    return [
        ("minutes", total(lambda run: run.seconds / 60)),
        ("injected failures", total(lambda run: sum(run.kills.values()))),
        *((f"· {kind}", total(lambda run, kind=kind: run.kills.get(kind, 0))) for kind in kinds),
        ("messages offered a second", total(lambda run: run.rate, max)),
        ("senders paused, s", total(lambda run: run.paused_seconds)),
        ("messages accepted", count("accepted", *MESSAGE_FLOWS)),
        *((f"· {flow}", count("accepted", flow)) for flow in MESSAGE_FLOWS),
        ("messages handled", count("handled", *MESSAGE_FLOWS)),
        ("messages or their steps handled again", count("doubled", *MESSAGE_FLOWS)),
        ("jobs", count("handled", "job")),
        ("sagas", count("handled", "saga")),
        ("workflows that wait", count("handled", "workflow")),
        ("groups of jobs", count("handled", "group")),
        ("occurrences of a schedule", count("handled", "schedule")),
        ("jobs or their steps begun again", count("doubled", *JOB_FLOWS, "schedule")),
        ("· in workflows", count("doubled", "workflow")),
        ("· in groups", count("doubled", "group")),
        ("writes tried without a lease", total(lambda run: run.late_writes)),
        *((kind, violations(kind)) for kind in RULES),
        ("longest wait, s", total(lambda run: run.longest_wait_seconds, max)),
        ("longest delay of a recovered job, s", total(lambda run: run.longest_delay_seconds, max)),
        ("longest standstill, s", total(lambda run: run.longest_standstill_seconds, max)),
        ("memory of the surviving worker, MB", steepest(lambda run: run.megabytes)),
        ("its file handles", steepest(lambda run: run.files)),
    ]
