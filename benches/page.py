"""Renders the results as Markdown for the documentation."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from pathlib import Path

from benches import backup, children, distant, drivers, group_rates, growth, interfaces
from benches.results import Results, Spread, read, shown, two_digits
from benches.targets import Target, Verdict

PUBLISHED = Path(__file__).parent / "results"

TITLES = {
    "distant": "A whole service, 1 ms away",
    "service": "A whole service",
    "backup": "During a backup",
    "rabbitmq": "RabbitMQ",
    "redis": "Redis",
    "databases": "A database as the broker",
    "aws": "SQS, on a stub",
    "kafka": "Kafka",
    "streams": "Streams on RabbitMQ",
    "avro": "Avro",
    "jobs": "Jobs",
    "drivers": "Jobs on each driver",
    "groups": "Groups of jobs",
    "group_rates": "Rates of groups",
    "steps": "Steps",
    "waiting": "Jobs that wait",
    "children": "Workflows with many children",
    "django": "Django tasks and child processes",
    "operating": "Reads of an operator",
    "deck": "The Deck",
    "explain": "Explaining an id",
    "others": "Beside what others have stored",
    "ordered": "Ordered queues on RabbitMQ",
    "retries": "Retry queues on RabbitMQ",
    "million": "A million messages",
    "patterns": "Patterns",
    "interfaces": "Interfaces and commands",
    "outbox": "Outbox and unit of work",
    "memory": "The memory transport",
    "telemetry": "Metrics and traces",
    "import": "Import",
    "peers": "Other libraries on RabbitMQ",
    "growth": "Ten times the queues, partitions and tenants",
    "releases": "Beside earlier releases",
}
"""Headings of the suites, in the order of the page."""

FIGURES = {
    "rate": "messages a second",
    "p50_ms": "p50, ms",
    "p99_ms": "p99, ms",
    "cpu_per_10k": "CPU seconds for 10,000 messages",
    "broker_cpu_per_10k": "those of the broker",
    "database_cpu_per_10k": "those of the database",
    "total_cpu_per_10k": "all three",
    "rss_mb": "peak memory, MB",
    "grown_mb": "memory growth, MB",
    "ms": "ms",
    "cpu_ms": "CPU ms",
    "us": "CPU µs",
    "queries": "queries a second",
    "commands": "commands in 5 s",
    "writes": "writing transactions for a message",
    "pages": "pages",
    "statement_ms_first": "ms of statements in a second, at first",
    "statement_ms_aged": "after 90,000",
    "statement_ms_old": "after 900,000",
    "server_ms_first": "CPU ms of the server in a second, at first",
    "server_ms_aged": "after 90,000",
    "server_ms_old": "after 900,000",
    "rate_aged": "messages a second after 90,000",
    "round_trips": "round trips",
    "dry_round_trips": "those of a dry run",
}
"""Headings of the figures that are shown, in this order."""
_WITH_RANGE = ("rate", "p50_ms", "p99_ms", "ms", "statement_ms_aged", "statement_ms_old")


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
    if verdicts := [each for each in results.verdicts if each.target.name not in _MAIN.get(results.suite, ())]:
        rows = [(each.target.name.removesuffix(f", of {each.target.peer}"), each) for each in verdicts]
        yield from _verdict_tables(rows)
    if results.suite == "growth":
        yield growth_table(results)
    for measure, candidates in results.measures.items():
        figures = [figure for figure in FIGURES if any(figure in found for found in candidates.values())]
        if not figures:
            continue  # its figures are in the table of targets
        yield f"### {measure[0].upper()}{measure[1:]}"
        rows = ((name, *(_cell(figure, found.get(figure)) for figure in figures)) for name, found in candidates.items())
        is_of_jobs = results.suite in ("jobs", "drivers", "django", "deck") or " jobs" in measure
        things = "jobs" if is_of_jobs and measure != drivers.ORDERED else "messages"
        yield table(("", *(FIGURES[figure].replace("messages", things) for figure in figures)), rows)


def where(*suites: Results) -> str:
    """Say where, when and with which versions the suites were measured. What they share is said once."""

    def each(texts: Iterable[object], separator: str = " or ") -> str:
        return separator.join(dict.fromkeys(str(text) for text in texts if text))

    days = [suite.date for suite in suites]
    dates = each((min(days), max(days)), " to ")
    commits = each((f"`{suite.commit}`" for suite in suites if suite.commit), ", ")
    counts = [len({run.round for run in suite.runs}) for suite in suites]
    rounds = each((min(counts), max(counts)), " to ")
    servers = each((server for suite in suites for server in (suite.machine.broker or "").split(", ")), ", ")
    programs = each((servers, each(suite.machine.python for suite in suites)), " and ")
    hardware = each(f"{suite.machine.cpus} CPUs ({suite.machine.system})" for suite in suites)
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


def _verdict_tables(rows: Sequence[tuple[str, Verdict]]) -> Iterator[str]:
    """Yield a table of the rows that have a goal, and one of the others."""
    with_goal = [
        (row, each.target.peer or "", each.target.wanted, *_measured(each), _met(each))
        for row, each in rows
        if each.target.promised
    ]
    if with_goal:
        yield table(("with a goal", "compared with", "goal", "median", "lowest – highest", "met"), with_goal)
    if others := [(row, each.target.peer or "", *_measured(each)) for row, each in rows if not each.target.promised]:
        yield table(("ratio or figure", "compared with", "median", "lowest – highest"), others)


def _measured(verdict: Verdict) -> tuple[str, str]:
    return shown(verdict.median), f"{shown(verdict.lowest)} – {shown(verdict.highest)}"


def _met(verdict: Verdict) -> str:
    if verdict.met:
        return "yes"
    return "within the spread" if verdict.is_within_spread else "**no**"


def _cell(figure: str, spread: Spread | None) -> str:
    if spread is None:
        return "–"
    if figure in _WITH_RANGE and spread.lowest != spread.highest:
        return f"{shown(spread.median)} ({shown(spread.lowest)} – {shown(spread.highest)})"
    return shown(spread.median)


def _goals_of(targets: Iterable[Target]) -> dict[str, str]:
    rows = {each.name: each.name.partition(", of ")[0] for each in targets if each.promised}
    return {name: f"{row[0].upper()}{row[1:]}" for name, row in rows.items()}


_DISTANT, _FOR_PRODUCTION = "A whole service, 1 ms away: rate", "A whole service for production, 1 ms away: rate"
_ALONE = "A whole service on PostgreSQL alone, 1 ms away: rate"
_MAIN = {
    "distant": {
        **{distant.rate(distant.DEFAULTS, peer).name: _DISTANT for peer in distant.PEERS},
        distant.latency(distant.DEFAULTS, distant.BY_HAND).name: "A whole service, 1 ms away: median latency",
        distant.processor_time(distant.DEFAULTS, distant.BY_HAND).name: "A whole service, 1 ms away: CPU time",
        **{distant.rate(distant.PRODUCTION, peer).name: _FOR_PRODUCTION for peer in distant.PEERS},
        **{distant.rate_alone(distant.DEFAULTS, peer).name: _ALONE for peer in distant.PEERS_ALONE},
        distant.backlog(distant.CONCURRENT).name: "Its worker on a backlog, 1 ms away, with `concurrency=16`",
        distant.backlog(distant.BATCHES).name: "Its worker on a backlog, 1 ms away, with a batch handler",
        **{distant.writers(ms).name: f"Rate of {measure}" for ms, measure in distant.FLUSHES.items()},
    },
    "service": {
        "from the commit to handled, as fast as possible, of SQLAlchemy and aio-pika": "A whole service: rate",
        "from the commit to handled, both at half the lower rate, p50": "A whole service: median latency",
        "the worker on a backlog, of SQLAlchemy and aio-pika": "Its worker on a backlog",
        "the worker on a backlog, a batch handler with a loop, of SQLAlchemy and aio-pika": (
            "Its worker on a backlog, with a batch handler"
        ),
        "the worker on a backlog, a batch handler with executemany, of SQLAlchemy and aio-pika": (
            "Its worker on a backlog, with a batch handler and `executemany`"
        ),
        "the relay with one key, of awaited publishes": "The relay with one key",
        "run jobs with 30 locks, 10 at once, processor time": "CPU time of a job with a lock",
    },
    "explain": {"a recent id with ten parts, ms": "`acemq explain` beside a million outbox records, ms"},
    "backup": {each.name: f"During a backup, {each.name}" for each in backup.TARGETS if each.promised},
    "children": {each.name: f"Children: {each.name}" for each in children.TARGETS},
    "group_rates": {each.name: each.name.partition(", of ")[0] for each in group_rates.TARGETS},
    "growth": _goals_of(growth.TARGETS),
    "ordered": {
        "consume, 8 partitions, 1,000 keys, a handler of 20 ms, concurrency=128, of the default": (
            "RabbitMQ: 128 keys at once instead of 8, handlers of 20 ms"
        )
    },
    "rabbitmq": {
        "publish, each awaited, of aio-pika": "RabbitMQ: publish, each awaited",
        "publish, 256 awaiting a confirm, of aio-pika": "RabbitMQ: publish, 256 awaiting a confirm",
        "consume and acknowledge, of aio-pika": "RabbitMQ: consume",
        "consume and acknowledge, of FastStream": "RabbitMQ: consume",
        "consume and acknowledge, of C": "RabbitMQ: consume",
        "consume and acknowledge, quorum queue, of aio-pika": "RabbitMQ: consume from a quorum queue",
        "consume and acknowledge, quorum queue, of C": "RabbitMQ: consume from a quorum queue",
        "consume and acknowledge, with metrics, and 1 % of traces, of FastStream": (
            "RabbitMQ: consume with metrics and 1 % of traces"
        ),
        "latency at 200 messages a second, p50, of aio-pika": "RabbitMQ: median latency at 200 messages/s",
        "latency at 200 messages a second, p99, of aio-pika": "RabbitMQ: p99 of that latency",
    },
    "streams": {"read a stream, prefetch 100, of aio-pika": "RabbitMQ: read a stream"},
    "kafka": {
        "one awaited send, of aiokafka": "Kafka: send, each awaited",
        "500 sends at a time, of aiokafka": "Kafka: send 500 at a time",
        "consume, of FastStream": "Kafka: consume",
        "consume, of FastStream, a commit after each handler": "Kafka: consume",
        "64 keys on 8 partitions, a handler of 10 ms, of aiokafka": "Kafka: 64 keys at once, handlers of 10 ms",
    },
    "redis": {
        "publish, 64 at once, of FastStream": "Redis: publish, 64 at once",
        "consume and acknowledge, of FastStream": "Redis: consume",
        "latency at 200 messages/s, p50, of FastStream": "Redis: median latency at 200 messages/s",
        "work off jobs, 200 at once, of arq": "Redis: run jobs, 200 at once",
    },
    "databases": {
        "send in batches of 100, PostgreSQL, of procrastinate": "PostgreSQL: send in batches of 100",
        "consume and acknowledge, PostgreSQL, of procrastinate": "PostgreSQL: consume",
    },
    "jobs": {"work off a backlog, 200 at once, of pgqueuer": "PostgreSQL: run jobs, 200 at once"},
    "drivers": _goals_of(drivers.TARGETS),
    "interfaces": _goals_of(interfaces.TARGETS),
    "steps": {
        "empty steps of a lone workflow, of DBOS": "PostgreSQL: empty steps of a lone workflow",
        "steps that insert a row in their transaction, of DBOS": "PostgreSQL: steps of jobs, with `once`",
        "steps that insert a row in their transaction, of SQLite, without once": "SQLite: steps of jobs, with `once`",
    },
    "django": {
        "work off Django tasks with one query, 2 worker processes, of Celery on Redis": "PostgreSQL: run Django tasks"
    },
    "telemetry": {
        "processor time, consume and acknowledge, metrics, use_fast_metrics()": (
            "CPU time to consume with `--metrics-port`"
        ),
        "processor time, send, metrics": "CPU time to send with the metrics of an unchanged SDK",
        "processor time, send, traces, 1 % sampled": "CPU time to send with 1 % of traces",
    },
}
"""Text of each row of the summary, by its suite and the name of its target. The report leaves these targets out."""
_HEADLINE = {
    (_DISTANT, distant.FASTSTREAM),
    (_DISTANT, distant.DBOS),
    (_DISTANT, distant.BY_HAND),
    ("PostgreSQL: run jobs, 200 at once", "pgqueuer"),
}
"""Rows of the summary that the README shows, each with its peer."""
_OF_PARTS = {
    ("RabbitMQ: consume", "FastStream"),
    ("Kafka: consume", "FastStream"),
    ("Redis: run jobs, 200 at once", "arq"),
    ("PostgreSQL: steps of jobs, with `once`", "DBOS"),
    ("PostgreSQL: run Django tasks", "Celery on Redis"),
}
"""Further rows, which the manual shows."""


def _main(folder: Path) -> Iterator[tuple[str, Verdict, Results]]:
    for suite, rows in _MAIN.items():
        if (path := folder / f"{suite}.json").exists():
            results = read(path)
            verdicts = {each.target.name: each for each in results.verdicts}
            yield from ((row, verdicts[name], results) for name, row in rows.items() if name in verdicts)


def summary(folder: Path = PUBLISHED) -> str:
    """Return the main ratios."""
    rows = ((row, each.target.peer or "", *_measured(each)) for row, each, _ in _main(folder))
    return table(("", "compared with", "median", "lowest – highest"), rows)


def service(folder: Path = PUBLISHED) -> str:
    """Return a row for each way to build the whole service."""
    measures = read(folder / "distant.json").measures
    paced = measures.get(distant.LATENCY, {})
    rows = (
        (
            name,
            _cell("rate", fast["rate"]),
            _cell("p50_ms", paced.get(name, {}).get("p50_ms")),
            shown(fast["cpu_per_10k"].median / 10),
        )
        for name, fast in measures.get(distant.RATE, {}).items()
        if name not in (distant.UNPREFETCHED, distant.PREFETCHING)  # The faster of them has a row of its own.
    )
    return table(("", "orders a second", "median latency, ms", "the client's CPU ms for an order"), rows)


def service_alone(folder: Path = PUBLISHED) -> str:
    """Return a row for each way to build the whole service without a broker, and how all were measured."""
    results = read(folder / "distant.json")
    rows = (
        (name, _cell("rate", found["rate"]), shown(found["cpu_per_10k"].median / 10))
        for name, found in results.measures.get(distant.ALONE, {}).items()
    )
    return f"{table(('', 'orders a second', "the client's CPU ms for an order"), rows)}\n\n{where(results)}"


def during_backup(folder: Path = PUBLISHED) -> str:
    """Return the database's time for each quiet service, as its snapshot ages."""
    measures = read(folder / "backup.json").measures
    ages = {"at first": "first", "after 90,000 messages": "aged", "after 900,000": "old"}
    rows = (
        (name, *(_cell(f"statement_ms_{age}", figures.get(f"statement_ms_{age}")) for age in ages.values()))
        for name, figures in (measures[backup.QUIET] | measures[backup.PEERS]).items()
    )
    return table(("ms of the database in a second", *ages), rows)


def growth_table(results: Results) -> str:
    """Return a row for each service and library. Each cell has the usual size, then the large one."""
    rows: dict[tuple[str, str], list[dict[str, Spread]]] = {}
    for case in (each for each in growth.CASES if each.measure in results.measures):
        name = f"{case.server}, {' → '.join(map(str, case.service.sizes))} {case.service.name}"
        row = name if case.library == growth.OURS else f"the same with {case.library}"
        rows.setdefault((name, row), []).append(results.measures[case.measure].get(case.candidate, {}))

    def cell(figure: str, sizes: list[dict[str, Spread]]) -> str:
        is_measured = any(figure in each for each in sizes)
        return " → ".join(_cell(figure, each.get(figure)) for each in sizes) if is_measured else ""

    cells = ((row, *(cell(figure, sizes) for figure in growth.FIGURES)) for (_, row), sizes in rows.items())
    return table(("one process", *growth.FIGURES.values()), cells)


_UNITS = {growth.QUEUES: "queue", growth.PARTITIONS: "partition", growth.TENANTS: "tenant"}
_UNIT_FIGURES = ("connections", "files", "threads", "memory_mb", "idle_requests")


def unit_costs(folder: Path = PUBLISHED) -> str:
    """Return what one more queue, partition or tenant costs: the slope from the usual size to the large one."""
    if not (path := folder / "growth.json").exists():
        return 'There are no results in `benches/results` yet. `make bench ARGS="growth"` measures and writes them.'
    measures = read(path).measures

    def slopes(server: str, service: growth.Service) -> Iterator[str]:
        usual, large = (growth.Case(server, service, size) for size in service.sizes)
        low, high = (measures.get(case.measure, {}).get(case.candidate) for case in (usual, large))
        if not (low and high):
            raise ValueError(f'growth.json lacks a size of "{usual.measure}": run make bench ARGS="growth" again')
        for figure in _UNIT_FIGURES:
            yield f"{round(max(0, high[figure].median - low[figure].median) / (large.size - usual.size), 1):g}"

    rows = (
        (f"{server} {unit}", *slopes(server, service))
        for service, unit in _UNITS.items()
        for server, services in growth.SERVICES.items()
        if service in services
    )
    return table(("one more", *(growth.FIGURES[figure] for figure in _UNIT_FIGURES)), rows)


def _ratios(folder: Path, wanted: Collection[tuple[str, str]]) -> str:
    """Return these rows of the summary, and how they were measured."""
    found = [(row, each, results) for row, each, results in _main(folder) if (row, each.target.peer) in wanted]
    rows = (
        ("A whole service" if row == _DISTANT else row, each.target.peer or "", f"{two_digits(each.median)} ×")
        for row, each, _ in found
    )
    return f"{table(('', 'compared with', 'acemq'), rows)}\n\n{where(*(results for *_, results in found))}"


def headline(folder: Path = PUBLISHED) -> str:
    return _ratios(folder, _HEADLINE)


def ratios_of_parts(folder: Path = PUBLISHED) -> str:
    return _ratios(folder, _OF_PARTS)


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
