"""Renders the results as Markdown for the documentation."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from benches.results import Results, Spread, read, shown
from benches.targets import Target, Verdict

PUBLISHED = Path(__file__).parent / "results"

TITLES = {
    "rabbitmq": "RabbitMQ",
    "redis": "Redis",
    "databases": "A database as the broker",
    "aws": "SQS, on a stub",
    "streams": "Streams on RabbitMQ",
    "avro": "Avro",
    "jobs": "Jobs",
    "groups": "Groups of jobs",
    "waiting": "Jobs that wait",
    "django": "Django tasks and child processes",
    "operating": "Reads of an operator",
    "deck": "The Deck",
    "others": "Beside what others have stored",
    "ordered": "Ordered queues on RabbitMQ",
    "retries": "Retry queues on RabbitMQ",
    "million": "A million messages",
    "patterns": "Patterns",
    "outbox": "Outbox and unit of work",
    "memory": "The memory transport",
    "telemetry": "Metrics and traces",
    "import": "Import",
    "peers": "Other libraries on RabbitMQ",
}
"""Headings of the suites, in the order of the page."""

FIGURES = {
    "rate": "messages a second",
    "p50_ms": "p50, ms",
    "p99_ms": "p99, ms",
    "cpu_per_10k": "processor seconds for 10,000 messages",
    "rss_mb": "peak memory, MB",
    "grown_mb": "memory growth, MB",
    "ms": "ms",
    "cpu_ms": "processor ms",
    "us": "processor µs",
    "queries": "queries a second",
    "commands": "commands in 5 s",
}
"""Headings of the figures that are shown, in this order."""
_WITH_RANGE = ("rate", "p50_ms", "p99_ms", "ms")


def benchmarks(folder: Path = PUBLISHED) -> str:
    """Return the results of every suite except the costs, which have a table of their own."""
    found = [read(path) for suite in TITLES if (path := folder / f"{suite}.json").exists()]
    if not found:
        return "There are no results in `benches/results` yet. `make bench` measures and writes them."
    return "\n\n".join(part for results in found for part in _suite(results))


def _suite(results: Results) -> Iterator[str]:
    yield f"## {TITLES[results.suite]}"
    yield where(results)
    for candidate, why in results.left_out.items():
        yield f"**{candidate}** is left out: {why}."
    if results.verdicts:
        head = ("ratio or figure", "compared with", "target", "median", "lowest – highest", "met")
        yield table(head, map(_verdict, results.verdicts))
    for measure, candidates in results.measures.items():
        figures = [figure for figure in FIGURES if any(figure in found for found in candidates.values())]
        if not figures:
            continue  # its figures are in the table of targets
        yield f"### {measure[0].upper()}{measure[1:]}"
        rows = ((name, *(_cell(figure, found.get(figure)) for figure in figures)) for name, found in candidates.items())
        things = "jobs" if results.suite in ("jobs", "django", "deck") or " jobs" in measure else "messages"
        yield table(("", *(FIGURES[figure].replace("messages", things) for figure in figures)), rows)


def where(*suites: Results) -> str:
    """Say where, when and with which versions the suites were measured. What they share is said once."""

    def each(texts: Iterable[object], separator: str = " or ") -> str:
        return separator.join(dict.fromkeys(str(text) for text in texts if text))

    dates = each(suite.date for suite in suites)
    commits = each(f"`{suite.commit}`" for suite in suites if suite.commit)
    rounds = each(len({run.round for run in suite.runs}) for suite in suites)
    servers = each((server for suite in suites for server in (suite.machine.broker or "").split(", ")), ", ")
    programs = each((servers, each(suite.machine.python for suite in suites)), " and ")
    hardware = each(f"{suite.machine.cpus} processors ({suite.machine.system})" for suite in suites)
    return (
        f"Measured on {dates}{commits and f' at {commits}'} in {rounds} round{'s' * (rounds != '1')}, "
        f"with {programs} on {hardware}."
    )


def versions(folder: Path = PUBLISHED) -> str:
    """The packages of all measurements, each once."""
    found: dict[str, dict[str, None]] = {}
    for path in sorted(folder.glob("*.json")):
        for name, version in read(path).machine.packages.items():
            found.setdefault(name, {})[version] = None
    each = (f"{name} {' and '.join(found[name])}" for name in sorted(found, key=str.lower))
    return f"Versions: {', '.join(each)}."


def _verdict(verdict: Verdict) -> tuple[str, ...]:
    kept = {True: "yes", False: "**no**", None: "–"}[verdict.met]
    span = f"{shown(verdict.lowest)} – {shown(verdict.highest)}"
    return (*_work_and_peer(verdict.target), verdict.target.wanted, shown(verdict.median), span, kept)


def _work_and_peer(target: Target) -> tuple[str, str]:
    peer = target.peer or ""
    return target.name.removesuffix(f", of {peer}"), peer


def _cell(figure: str, spread: Spread | None) -> str:
    if spread is None:
        return "–"
    if figure in _WITH_RANGE and spread.lowest != spread.highest:
        return f"{shown(spread.median)} ({shown(spread.lowest)} – {shown(spread.highest)})"
    return shown(spread.median)


def beside_peers(folder: Path = PUBLISHED) -> str:
    """Return a table of the figures on RabbitMQ, as multiples of those of each peer."""
    path = folder / "rabbitmq.json"
    if not path.exists():
        return "There are no results in `benches/results` yet. `make bench` measures and writes them."
    results = read(path)
    cells: dict[str, dict[str, str]] = {}
    for each in results.verdicts:
        work, peer = _work_and_peer(each.target)
        if peer in _PEERS and "KiB" not in work:
            cells.setdefault(work, {})[peer] = f"{shown(each.median)} × ({shown(each.lowest)} – {shown(each.highest)})"
    rows = ((work, *(found.get(peer, "–") for peer in _PEERS)) for work, found in cells.items())
    return f"{table(('', *(f'beside {peer}' for peer in _PEERS)), rows)}\n\n{where(results)}"


_PEERS = ("aio-pika", "FastStream")


def headline(folder: Path = PUBLISHED) -> str:
    """Return a table with the three main measures on RabbitMQ for acemq and its peers, and how they were measured."""
    results = read(folder / "rabbitmq.json")
    candidates = ("acemq", *_PEERS)
    rows = (
        (row, *(f"{shown(results.measures[measure][candidate][figure].median)}{unit}" for candidate in candidates))
        for row, measure, figure, unit in _HEADLINE
    )
    machine = results.machine
    return (
        f"{table(('RabbitMQ, classic queue, 256-byte JSON', *candidates), rows)}\n\n"
        f"Medians of {results.rounds} rounds of `make bench`, measured on {results.date} with {machine.broker} and "
        f"{machine.python}. Clients and broker share a machine with {machine.cpus} processors."
    )


_HEADLINE = (
    ("publish, 256 awaiting a confirm", "publish, 256 awaiting a confirm", "rate", "/s"),
    ("consume and acknowledge", "consume and acknowledge", "rate", "/s"),
    ("median latency at 200 messages/s", "latency at 200 messages a second, two processes", "p50_ms", " ms"),
)
"""Text of the row, measure, figure and unit."""


def summary(folder: Path = PUBLISHED) -> str:
    """Return a table of the main figures of all transports."""
    rows: list[tuple[str, str, str]] = []
    for row, suite, measure, candidate, peer in _SUMMARY:
        measured = read(folder / f"{suite}.json").measures[measure]
        figure, unit = ("p50_ms", " ms") if "p50_ms" in measured[candidate] else ("rate", "/s")
        beside = f"{peer.partition(',')[0]}: {shown(measured[peer][figure].median)}{unit}" if peer else "–"
        rows.append((row, f"{shown(measured[candidate][figure].median)}{unit}", beside))
    return table(("", "acemq", "for comparison"), rows)


def machines(folder: Path = PUBLISHED) -> str:
    """Say where and when the suites of the summary were measured."""
    return where(*(read(folder / f"{suite}.json") for suite in dict.fromkeys(suite for _, suite, *_ in _SUMMARY)))


_SUMMARY = (
    ("RabbitMQ: publish, each awaited", "rabbitmq", "publish, each awaited", "acemq", "aio-pika"),
    ("RabbitMQ: publish, 256 awaiting a confirm", "rabbitmq", "publish, 256 awaiting a confirm", "acemq", "aio-pika"),
    ("RabbitMQ: consume and acknowledge", "rabbitmq", "consume and acknowledge", "acemq", "aio-pika"),
    (
        "RabbitMQ: consume with metrics, and 1 % of traces",
        "rabbitmq",
        "consume and acknowledge, with metrics, and 1 % of traces",
        "acemq",
        "FastStream",
    ),
    ("RabbitMQ: read a stream", "streams", "read a stream, prefetch 100", "acemq", "aio-pika"),
    (
        "RabbitMQ: median latency at 200 messages/s",
        "rabbitmq",
        "latency at 200 messages a second, two processes",
        "acemq",
        "aio-pika",
    ),
    ("Redis: publish, 64 at once", "redis", "publish, 64 at once", "acemq", "FastStream"),
    ("Redis: consume and acknowledge", "redis", "consume and acknowledge", "acemq", "FastStream"),
    ("Redis: median latency at 200 messages/s", "redis", "latency at 200 messages/s", "acemq", "FastStream"),
    ("PostgreSQL: send in batches of 100", "databases", "send in batches of 100, PostgreSQL", "acemq", "procrastinate"),
    (
        "PostgreSQL: consume and acknowledge",
        "databases",
        "consume and acknowledge, PostgreSQL",
        "acemq",
        "procrastinate",
    ),
    (
        "PostgreSQL: median latency after a commit",
        "databases",
        "from the commit to the handler, PostgreSQL",
        "acemq",
        None,
    ),
    ("MariaDB: send in batches of 100", "databases", "send in batches of 100, MariaDB", "acemq", None),
    ("MariaDB: consume and acknowledge", "databases", "consume and acknowledge, MariaDB", "acemq", None),
    ("SQLite: send in batches of 100", "databases", "send in batches of 100, SQLite", "acemq", None),
    ("SQLite: consume and acknowledge", "databases", "consume and acknowledge, SQLite", "acemq", None),
    ("Outbox: publish from PostgreSQL to RabbitMQ", "outbox", "relay from PostgreSQL", "acemq", None),
    ("Jobs on PostgreSQL: run, 200 at once", "jobs", "work off a backlog, 200 at once", "acemq", "pgqueuer"),
    ("Jobs on SQLite: run, 200 at once", "jobs", "work off a backlog, 200 at once", "acemq on SQLite", None),
    ("Jobs on Redis: run, 200 at once", "redis", "work off jobs, 200 at once", "acemq", "arq"),
    (
        "Django tasks on PostgreSQL: run, 2 processes",
        "django",
        "work off Django tasks with one query, 2 worker processes",
        "acemq",
        "Celery on Redis",
    ),
)
"""Text of the row, suite, measure, candidate and what to compare it with."""


def costs(folder: Path = PUBLISHED) -> str:
    """Return a table for each measure: each row switches one more guarantee on, and shows the rate that is left."""
    path = folder / "costs.json"
    if not path.exists():
        return "There are no results in `benches/results` yet. `make bench` measures and writes them."
    results = read(path)
    parts = [where(results)]
    for measure, steps in results.measures.items():
        left = {each.target.ours: each.median for each in results.verdicts if each.target.measure == measure}
        parts.append(f"### {measure[0].upper()}{measure[1:]}")
        parts.append(
            table(
                ("feature", FIGURES["rate"], "relative to the row above", FIGURES["cpu_per_10k"]),
                (
                    (
                        step if number == 0 else f"+ {step}",
                        _cell("rate", found["rate"]),
                        shown(left.get(step)),
                        shown(found["cpu_per_10k"].median),
                    )
                    for number, (step, found) in enumerate(steps.items())
                ),
            )
        )
    return "\n\n".join(parts)


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines)
