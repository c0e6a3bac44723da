"""Renders the results as Markdown for the README, the manual and the report."""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from benches import backup, distant, growth, jobs, parts
from benches.results import Results, Spread, read, shown, two_digits
from benches.targets import Target, Verdict

PUBLISHED = Path(__file__).parent / "results"

TITLES = {
    "distant-rabbitmq": "A whole service on RabbitMQ",
    "distant-postgresql": "A whole service on PostgreSQL alone",
    "distant-backlog": "Its worker on a backlog",
    "backlogs": "Backlogs of jobs",
    "tenants": "Tenants with a rate",
    "enqueues": "Enqueues",
    "steps": "Steps",
    "sagas": "Sagas",
    "features": "Features of workflows",
    "rabbitmq": "RabbitMQ",
    "kafka": "Kafka",
    "redis": "Jobs on Redis",
    "django": "Django tasks",
    "backup": "During a backup",
    "growth": "Queues, partitions and tenants",
}
"""Headings of the suites, in the order of the report. Other suites follow under their names."""

FIGURES = {
    "rate": "a second",
    "p50_ms": "p50, ms",
    "p99_ms": "p99, ms",
    "cpu_per_10k": "the client's CPU seconds for 10,000",
    "database_cpu_per_10k": "the database's",
    "broker_cpu_per_10k": "the broker's",
    "ms": "ms",
    "round_trips": "round trips",
    "statement_ms_first": "ms of statements in a second, at first",
    "statement_ms_aged": "after 90,000",
    "statement_ms_old": "after 900,000",
    **growth.FIGURES,
}
"""Headings of the figures that the report shows, in this order."""
_WITH_RANGE = ("rate", "p50_ms", "p99_ms", "ms", "statement_ms_aged", "statement_ms_old")
_NOT_MEASURED = "not measured"

_HEADLINE = (
    *(each for each in distant.ON_RABBITMQ if each.name in (distant.SERVICE, distant.WITH_BATCHES)),
    jobs.BESIDE_PGQUEUER,
)
_OF_SERVICES = (*distant.ON_RABBITMQ, *distant.ON_POSTGRESQL, *distant.ON_A_BACKLOG)
_OF_JOBS = (*jobs.OF_BACKLOGS, *jobs.OF_TENANTS, *jobs.OF_STEPS, *jobs.OF_SAGAS)
_OF_PARTS = (*parts.ON_RABBITMQ, *parts.ON_KAFKA, *parts.ON_REDIS, *parts.IN_DJANGO)


# The README and the manual


def headline(folder: Path = PUBLISHED) -> str:
    return ratios(_HEADLINE, folder)


def ratios_of_services(folder: Path = PUBLISHED) -> str:
    return ratios(_OF_SERVICES, folder)


def ratios_of_jobs(folder: Path = PUBLISHED) -> str:
    return ratios(_OF_JOBS, folder)


def ratios_of_parts(folder: Path = PUBLISHED) -> str:
    return ratios(_OF_PARTS, folder)


def ratios(targets: Sequence[Target], folder: Path) -> str:
    """Return those of the ratios that were measured, each with its range and its two rates, and then the machine."""
    measured = {
        verdict.target: (verdict, results)
        for results in _published(folder)
        for verdict in results.verdicts
        if verdict.per_round
    }
    found = [measured[target] for target in targets if target in measured]
    if not found:
        return "There are no results in `benches/results` yet. `make bench` measures and writes them."
    head = ("", "compared with", "ratio", "lowest – highest", "acemq, a second", "the other")
    return f"{table(head, (_ratio(*each) for each in found))}\n\n{where(*(results for _, results in found))}"


def _ratio(verdict: Verdict, results: Results) -> Sequence[str]:
    target = verdict.target
    assert target.peer is not None
    assert verdict.median is not None
    span = f"{two_digits(min(verdict.per_round))} – {two_digits(max(verdict.per_round))}"
    rates = (shown(results.measures[target.measure][each]["rate"].median) for each in (target.ours, target.peer))
    return target.name, target.peer, f"{two_digits(verdict.median)} ×", span, *rates


def service(folder: Path = PUBLISHED) -> str:
    return _builds(read(folder / "distant-rabbitmq.json"), distant.RATE, distant.LATENCY)


def service_alone(folder: Path = PUBLISHED) -> str:
    return _builds(read(folder / "distant-postgresql.json"), distant.ALONE, distant.LATENCY_ALONE)


def _builds(results: Results, rate: str, latency: str) -> str:
    """Return a row for each way to build the whole service."""
    paced = results.measures.get(latency, {})
    rows = (
        (
            name,
            _cell("rate", fast["rate"]),
            _cell("p50_ms", paced.get(name, {}).get("p50_ms")),
            shown(fast["cpu_per_10k"].median / 10),
        )
        for name, fast in results.measures[rate].items()
        if name not in (distant.UNPREFETCHED, distant.PREFETCHING)  # The faster of them has a row of its own.
    )
    return table(("", "orders a second", "median latency, ms", "the client's CPU ms for an order"), rows)


def during_backup(folder: Path = PUBLISHED) -> str:
    """Return the database's time for each quiet service, as its snapshot ages."""
    results = read(folder / "backup.json")
    ages = {"at first": "first", "after 90,000 messages": "aged", "after 900,000": "old"}
    rows = (
        (name, *(_cell(f"statement_ms_{age}", figures.get(f"statement_ms_{age}")) for age in ages.values()))
        for name, figures in (results.measures[backup.QUIET] | results.measures[backup.PEERS]).items()
    )
    return f"{table(('ms of the database in a second', *ages), rows)}\n\n{where(results)}"


def unit_costs(folder: Path = PUBLISHED) -> str:
    """Return what one more queue, partition or tenant costs: the slope from the usual size to the large one."""
    measures = read(folder / "growth.json").measures

    def slopes(server: str, service: growth.Service) -> Iterator[str]:
        usual, large = (growth.Case(server, service, size) for size in service.sizes)
        low, high = (measures.get(case.measure, {}).get(case.candidate) for case in (usual, large))
        if not (low and high):
            raise ValueError(f'growth.json lacks a size of "{usual.measure}": run make bench ARGS="growth" again')
        for figure in growth.FIGURES:
            yield f"{round(max(0, high[figure].median - low[figure].median) / (large.size - usual.size), 1):g}"

    rows = (
        (f"{server} {service.name.removesuffix('s')}", *slopes(server, service))
        for service in (growth.QUEUES, growth.PARTITIONS, growth.TENANTS)
        for server, services in growth.SERVICES.items()
        if service in services
    )
    return table(("one more", *growth.FIGURES.values()), rows)


# The report


def goals(folder: Path = PUBLISHED) -> str:
    """Return a row for each target that has a goal."""
    found = [each for results in _published(folder) for each in results.verdicts if each.target.promised]
    rows = (
        (each.target.label, each.target.wanted, *_measured(each), str(len(each.per_round)), _met(each))
        for each in found
    )
    return table(("", "goal", "median", "lowest – highest", "rounds", "met"), rows)


def benchmarks(folder: Path = PUBLISHED) -> str:
    """Return the measures of every suite, and its targets without a goal."""
    return "\n\n".join(part for results in _published(folder) for part in _suite(results))


def _suite(results: Results) -> Iterator[str]:
    yield f"## {TITLES.get(results.suite, results.suite.capitalize())}"
    yield where(results)
    if rows := [(each.target.label, *_measured(each)) for each in results.verdicts if not each.target.promised]:
        yield table(("", "median", "lowest – highest"), rows)
    for measure, candidates in results.measures.items():
        figures = [figure for figure in FIGURES if any(_has(found, figure) for found in candidates.values())]
        if figures:
            cells = ((name, *(_cell(each, found.get(each)) for each in figures)) for name, found in candidates.items())
            yield table((f"{measure[0].upper()}{measure[1:]}", *(FIGURES[figure] for figure in figures)), cells)


def _has(found: dict[str, Spread], figure: str) -> bool:
    """A server that takes no part has no processor time."""
    return figure in found and (found[figure].highest > 0 or figure in growth.FIGURES)


def versions(folder: Path = PUBLISHED) -> str:
    """The packages of all measurements, each once."""
    found: dict[str, dict[str, None]] = {}
    for results in _published(folder):
        for name, version in results.machine.packages.items():
            found.setdefault(name, {})[version] = None
    each = (f"{name} {' and '.join(found[name])}" for name in sorted(found, key=str.lower))
    return f"Versions: {', '.join(each)}."


def _measured(verdict: Verdict) -> tuple[str, str]:
    if verdict.median is None:
        return _NOT_MEASURED, ""
    return shown(verdict.median), f"{shown(verdict.lowest)} – {shown(verdict.highest)}"


def _met(verdict: Verdict) -> str:
    if verdict.met:
        return "yes"
    return "within the spread" if verdict.is_within_spread else "**no**"


# Both


def _published(folder: Path) -> list[Results]:
    others = sorted(path.stem for path in folder.glob("*.json") if path.stem not in TITLES)
    return [read(path) for suite in (*TITLES, *others) if (path := folder / f"{suite}.json").exists()]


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


def _cell(figure: str, spread: Spread | None) -> str:
    if spread is None:
        return "–"
    if figure in _WITH_RANGE and spread.lowest != spread.highest:
        return f"{shown(spread.median)} ({shown(spread.lowest)} – {shown(spread.highest)})"
    return shown(spread.median)


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines)
