"""The results of a suite, which are written to `results/{suite}.json`, and their printed summary."""

import platform
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from statistics import median

import msgspec

from benches.rounds import Run
from benches.running import cpu_count, current_commit
from benches.targets import Target, Verdict, judge

PACKAGES = (
    *("acemq", "aio-pika", "aiokafka", "aiormq", "arq", "asyncpg", "celery", "confluent-kafka", "dbos", "Django"),
    *("faststream", "faststream-outbox", "hiredis", "msgspec", "pgqueuer", "psycopg", "redis", "SQLAlchemy"),
)
"""Packages whose versions are recorded."""

ENOUGH = 9
"""Rounds that a verdict needs."""


class Spread(msgspec.Struct, frozen=True):
    median: float
    lowest: float
    highest: float


class Machine(msgspec.Struct, frozen=True, kw_only=True):
    """The machine of a run, without its name and without paths, because the results are published."""

    cpus: int
    system: str
    python: str
    packages: dict[str, str]
    broker: str | None = None


class Results(msgspec.Struct, frozen=True, kw_only=True):
    suite: str
    date: str
    commit: str = ""
    quick: bool
    rounds: int
    machine: Machine
    verdicts: list[Verdict]
    measures: dict[str, dict[str, dict[str, Spread]]]
    """Median and range by measure, candidate and figure."""
    runs: list[Run]


def conclude(
    suite: str,
    targets: Sequence[Target],
    runs: Sequence[Run],
    *,
    rounds: int,
    quick: bool,
    broker: str | None = None,
) -> Results:
    return Results(
        suite=suite,
        date=datetime.now(UTC).date().isoformat(),
        commit=current_commit(),
        quick=quick,
        rounds=rounds,
        machine=Machine(
            cpus=cpu_count(),
            system=f"{platform.system()} {platform.machine()}",
            python=f"{platform.python_implementation()} {platform.python_version()}",
            packages=dict(_versions()),
            broker=broker,
        ),
        verdicts=[judge(target, runs) for target in targets],
        measures=_spreads(runs),
        runs=list(runs),
    )


def _versions() -> Iterator[tuple[str, str]]:
    for package in PACKAGES:
        try:
            yield package, version(package)
        except PackageNotFoundError:
            continue


def _spreads(runs: Sequence[Run]) -> dict[str, dict[str, dict[str, Spread]]]:
    values: dict[str, dict[str, dict[str, list[float]]]] = {}
    for run in runs:
        for figure, value in run.figures.items():
            of_candidate = values.setdefault(run.measure, {}).setdefault(run.candidate, {})
            of_candidate.setdefault(figure, []).append(value)
    return {
        measure: {
            candidate: {figure: Spread(median(each), min(each), max(each)) for figure, each in figures.items()}
            for candidate, figures in candidates.items()
        }
        for measure, candidates in values.items()
    }


def write(results: Results, folder: Path) -> Path:
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{results.suite}.json"
    path.write_bytes(msgspec.json.format(msgspec.json.encode(results), indent=2) + b"\n")
    return path


def read(path: Path) -> Results:
    return msgspec.json.decode(path.read_bytes(), type=Results)


def summary(results: Results) -> str:
    """Return a line for each target: its goal, the measured values, and whether it is met."""
    if not results.verdicts:
        return "nothing is promised here; the figures are in the file"
    width = max((len(verdict.target.label) for verdict in results.verdicts), default=0)
    lines = [f"{'':{width}} {'goal':>8} {'median':>8}  {'min–max':17}"]
    for verdict in results.verdicts:
        span = f"{shown(verdict.lowest)}–{shown(verdict.highest)}"
        target, middle = verdict.target, shown(verdict.median)
        lines.append(f"{target.label:{width}} {target.wanted:>8} {middle:>8}  {span:17} {word(verdict)}")
    if results.rounds < ENOUGH:
        lines.append(f"{results.rounds} rounds only: a verdict needs {ENOUGH}")
    return "\n".join(line.rstrip() for line in lines)


def word(verdict: Verdict) -> str:
    if verdict.met is None:
        return ""
    if verdict.median is None:
        return "NOT MEASURED"
    if verdict.met:
        return "met"
    return "within the spread" if verdict.is_within_spread else "NOT MET"


def two_digits(value: float) -> str:
    """Return a number with two significant digits, as the README shows its figures."""
    rounded = float(f"{value:.2g}")
    return f"{rounded:,.0f}" if rounded >= 10 else f"{rounded:#.2g}"


def about(count: int) -> str:
    """Return a count with two significant digits, and with "about" before it if it was rounded."""
    is_exact = float(f"{count:.2g}") == count
    return f"{count:,}" if is_exact else f"about {two_digits(count)}"


def shown(value: float | None) -> str:
    """Return a number with three significant digits, but with all digits before the decimal point."""
    if value is None:
        return "–"
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"
