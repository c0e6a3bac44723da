"""`python -m benches [suite …]`: runs suites, prints their results and writes them to files."""

import argparse
import os
import sqlite3
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from benches import (
    avro,
    aws,
    backup,
    c_client,
    children,
    costs,
    databases,
    deck,
    distant,
    django,
    drivers,
    explain,
    group_rates,
    groups,
    growth,
    imports,
    interfaces,
    jobs,
    kafka,
    memory,
    million,
    operating,
    ordered,
    others,
    outbox,
    page,
    patterns,
    peers,
    rabbitmq,
    redis,
    releases,
    retries,
    service,
    steps,
    streams,
    telemetry,
    waiting,
)
from benches.results import ENOUGH, Results, conclude, summary, write
from benches.rounds import BurstMeasure, Measure, Run, run_rounds
from benches.running import Task
from benches.targets import Target
from tests.released import unpack
from tests.services import CannotBeHad, Kafka, MariaDB, PostgreSQL, RabbitMQ, RedisServer
from tests.stored import LAST_RELEASE, RELEASES
from tests.support.pooler import pooler_of
from tests.versions.install import CannotInstall, install_program
from tests.versions.sets import NEWEST, Program

HERE = Path(__file__).parent
type Suite = Callable[[int, bool, str], Results]
"""Arguments: number of rounds, whether to measure quickly, and a text that the names of the measures must contain."""
SUITES = (
    "import",
    "memory",
    "rabbitmq",
    "redis",
    "databases",
    "others",
    "ordered",
    "retries",
    "patterns",
    "outbox",
    "service",
    "distant",
    "costs",
    "telemetry",
)
ASKED_FOR = (
    "avro",
    "aws",
    "backup",
    "kafka",
    "jobs",
    "groups",
    "group_rates",
    "steps",
    "waiting",
    "children",
    "django",
    "drivers",
    "million",
    "operating",
    "deck",
    "explain",
    "peers",
    "streams",
    "releases",
    "growth",
    "interfaces",
)
"""Suites that take long or need more packages. They run only if they are named."""
INCLUDED = {"jobs": ("django", "drivers")}
"""Suites that also run when another is named."""
NEWEST_SERVERS = (
    *(each for each in NEWEST.servers if each.name in ("RabbitMQ", "PostgreSQL")),
    Program("Redis", "8", ("redis-server",), "ACEMQ_REDIS_BIN"),
)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = _parser()
    options = parser.parse_args(arguments)
    if unknown := set(options.suites) - {*SUITES, *ASKED_FOR}:
        parser.error(f"unknown suite {min(unknown)!r}; known: {', '.join((*SUITES, *ASKED_FOR))}")
    if options.rounds is not None and options.rounds < 1:
        parser.error(f"--rounds {options.rounds} measures nothing; give 1 or more")
    if options.released and options.suites != ["growth"]:
        parser.error("--released is only for the suite growth; the suite releases compares times with the last release")
    if options.newest:
        try:
            os.environ.update({each.variable: str(install_program(each)) for each in NEWEST_SERVERS})
        except CannotInstall as reason:
            parser.error(str(reason))
    rounds = options.rounds or (1 if options.quick else ENOUGH)
    # Only full runs are published. A quick one must not overwrite their results.
    is_look = options.quick or options.only or options.released or rounds < ENOUGH
    folder = options.into or HERE / ("scratch" if is_look else "results")
    missed = False
    named = (each for suite in options.suites or SUITES for each in (suite, *INCLUDED.get(suite, ())))
    for suite in dict.fromkeys(named):
        began = time.monotonic()
        _say(f"{suite}: {rounds} rounds")
        try:
            results = (_growth_of_release if options.released else RUN[suite])(rounds, options.quick, options.only)
        except (CannotBeHad, RuntimeError, TimeoutError) as reason:  # the other suites still run
            _say(f"{suite}: not measured, {reason}")
            missed = True
            continue
        if not results.runs:
            _say(f"{suite}: not measured, no run{options.only and f' with {options.only!r} in its name'} has ended")
            missed = True
            continue
        path = write(results, folder)
        if suite == "growth":
            print(f"\n{page.growth_table(results)}")
        print(
            f"\n{suite}, {rounds} rounds in {time.monotonic() - began:.0f} s\n{summary(results)}\n-> {_shown(path)}\n"
        )
        missed = missed or any(verdict.met is False for verdict in results.verdicts)
    return 1 if missed and options.check else 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benches", description="Measure acemq and comparable libraries.")
    parser.add_argument(
        "suites", nargs="*", metavar="suite", help=f"of {', '.join(SUITES)}, all by default; or {', '.join(ASKED_FOR)}"
    )
    parser.add_argument(
        "--quick", action="store_true", help="few messages and one round: takes two minutes, judges no target"
    )
    parser.add_argument(
        "--only", default="", metavar="TEXT", help="only measures with this in their names; not published"
    )
    parser.add_argument("--rounds", type=int, help=f"{ENOUGH} by default; fewer are published only with --into")
    parser.add_argument(
        "--newest", action="store_true", help="install the newest RabbitMQ, PostgreSQL and Redis with micromamba"
    )
    parser.add_argument(
        "--released", action="store_true", help=f"growth: measure release {LAST_RELEASE} instead; not published"
    )
    parser.add_argument("--into", type=Path, help="folder for the results")
    parser.add_argument("--check", action="store_true", help="exit with code 1 if a target is not met")
    return parser


def _rabbitmq(rounds: int, quick: bool, only: str) -> Results:
    left_out: dict[str, str] = {}
    with tempfile.TemporaryDirectory(prefix="acemq-") as folder:
        try:
            c = c_client.build(Path(folder))
        except c_client.CannotBeBuilt as reason:
            _say(f"rabbitmq: no client in C, {reason}")
            c, left_out = None, dict.fromkeys((rabbitmq.C, rabbitmq.C_BY_50), str(reason))
        with RabbitMQ.obtain() as server:
            broker, pid = f"RabbitMQ {server.ctl('version').strip()}", getattr(server, "pid", 0)
            runs = _runs(rabbitmq.measures(server.url, quick=quick, c=c, broker_pid=pid), rounds, only)
    targets = _of(rabbitmq.TARGETS, only)
    return conclude("rabbitmq", targets, runs, rounds=rounds, quick=quick, broker=broker, left_out=left_out)


def _redis(rounds: int, quick: bool, only: str) -> Results:
    # A rewrite of the append-only file would take a processor from the candidate that happens to run.
    with (
        RedisServer.obtain(appendfsync="everysec", auto_aof_rewrite_percentage="0") as server,
        RedisServer.obtain(appendonly="no") as backlogs,
    ):
        broker = "Redis " + server.info("server")["redis_version"]
        runs = _runs(redis.measures(server, backlogs, quick=quick), rounds, only)
    return conclude("redis", _of(redis.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _aws(rounds: int, quick: bool, only: str) -> Results:
    runs = _runs(aws.measures(quick=quick), rounds, only)
    return conclude("aws", _of(aws.TARGETS, only), runs, rounds=rounds, quick=quick, broker="a stub of SQS")


def _kafka(rounds: int, quick: bool, only: str) -> Results:
    with Kafka.obtain(is_optimized=True) as server:
        runs = _runs(kafka.measures(server.url, quick=quick), rounds, only)
    return conclude(
        "kafka", _of(kafka.TARGETS, only), runs, rounds=rounds, quick=quick, broker=f"Kafka {server.version}"
    )


def _outbox(rounds: int, quick: bool, only: str) -> Results:
    with RabbitMQ.obtain() as server, PostgreSQL.obtain() as database, tempfile.TemporaryDirectory() as folder:
        broker = f"{_versions_of(server, database)}, SQLite {sqlite3.sqlite_version}"
        databases = {
            outbox.POSTGRESQL: database.url.replace("postgresql:", "postgresql+asyncpg:"),
            outbox.SQLITE: f"sqlite+aiosqlite:///{folder}/bench.db",
        }
        runs = _runs(outbox.measures(server.url, databases, quick=quick), rounds, only)
    return conclude("outbox", _of(outbox.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _service(rounds: int, quick: bool, only: str) -> Results:
    with RabbitMQ.obtain() as server, PostgreSQL.obtain(max_connections="300") as database:
        with service.measures(_processes_of(server, database), database.create_database, quick=quick) as measures:
            runs = _runs(measures, rounds, only)
        broker = _versions_of(server, database)
    return conclude("service", _of(service.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _distant(rounds: int, quick: bool, only: str) -> Results:
    with RabbitMQ.obtain() as server, PostgreSQL.obtain(max_connections="800") as database:
        with distant.measures(_processes_of(server, database), database, quick=quick) as measures:
            runs = distant.with_faster_faststream(_runs(measures, rounds, only))
        broker = _versions_of(server, database)
    return conclude("distant", _of(distant.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _interfaces(rounds: int, quick: bool, only: str) -> Results:
    with RabbitMQ.obtain() as server, PostgreSQL.obtain() as database:
        places = databases.Places({databases.POSTGRESQL: database}, Path())
        runs = _runs(interfaces.measures(server.url, places, quick=quick), rounds, only)
        broker = _versions_of(server, database)
    return conclude("interfaces", _of(interfaces.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _backup(rounds: int, quick: bool, only: str) -> Results:
    with PostgreSQL.obtain(**backup.SETTINGS) as database:
        with MariaDB.obtain() as mariadb:
            servers = {databases.POSTGRESQL: database, databases.MARIADB: mariadb}
            pids = {name: getattr(each, "pid", 0) for name, each in servers.items()}
            runs = _runs(backup.quiet_measures(databases.Places(servers, Path()), pids, quick=quick), rounds, only)
            version = mariadb.execute("SELECT VERSION()").strip().partition("-")[0]
        # These clients stay between their bursts, and would disturb the quiet ones.
        with RabbitMQ.obtain() as server:
            processes = _processes_of(server, database)
            with backup.service_measures(processes, database.create_database, quick=quick) as measures:
                runs += _runs(measures, rounds, only)
            broker = f"{_versions_of(server, database)}, MariaDB {version}"
    return conclude("backup", _of(backup.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _processes_of(server: RabbitMQ, database: PostgreSQL) -> Task:
    return Task(job="", url=server.url, broker_pid=getattr(server, "pid", 0), database_pid=getattr(database, "pid", 0))


def _versions_of(server: RabbitMQ, database: PostgreSQL) -> str:
    return f"RabbitMQ {server.ctl('version').strip()}, PostgreSQL {database.execute('SHOW server_version').split()[0]}"


def _releases(rounds: int, quick: bool, only: str) -> Results:
    with RabbitMQ.obtain() as server, releases.measures(server.url, quick=quick) as measures:
        broker = f"RabbitMQ {server.ctl('version').strip()}, SQLite {sqlite3.sqlite_version}"
        runs = _runs(measures, rounds, only)
    return conclude("releases", _of(releases.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _growth(rounds: int, quick: bool, only: str, release: str = "") -> Results:
    cases = [case for case in growth.CASES if only in case.measure]
    runs, broker = growth.measure(cases, _say, quick=quick, release=release)
    return conclude("growth", _of(growth.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _growth_of_release(rounds: int, quick: bool, only: str) -> Results:
    with tempfile.TemporaryDirectory(prefix="acemq-") as folder:
        return replace(_growth(rounds, quick, only, str(unpack(Path(folder)))), commit=RELEASES[LAST_RELEASE])


def _jobs(rounds: int, quick: bool, only: str) -> Results:
    with PostgreSQL.obtain() as server, tempfile.TemporaryDirectory(prefix="acemq-") as folder:
        broker = f"PostgreSQL {server.execute('SHOW server_version').split()[0]}, SQLite {sqlite3.sqlite_version}"
        places = databases.Places({databases.POSTGRESQL: server}, Path(folder))
        runs = _runs(jobs.measures(places, quick=quick), rounds, only)
    targets = _of(jobs.TARGETS, only)
    return conclude("jobs", targets, runs, rounds=rounds, quick=quick, broker=broker, left_out=jobs.left_out())


def _on_job_stores(
    suite: str,
    measures: Callable[..., Sequence[Measure]],
    targets: Sequence[Target],
    rounds: int,
    quick: bool,
    only: str,
) -> Results:
    with (
        PostgreSQL.obtain() as server,
        RedisServer.obtain(appendfsync="everysec", auto_aof_rewrite_percentage="0") as in_redis,
        tempfile.TemporaryDirectory(prefix="acemq-") as folder,
    ):
        version = server.execute("SHOW server_version").split()[0]
        broker = f"PostgreSQL {version}, Redis {in_redis.info('server')['redis_version']}"
        places = databases.Places({databases.POSTGRESQL: server}, Path(folder))
        runs = _runs(measures(places, in_redis, quick=quick), rounds, only)
    return conclude(suite, _of(targets, only), runs, rounds=rounds, quick=quick, broker=broker)


def _django(rounds: int, quick: bool, only: str) -> Results:
    with (
        PostgreSQL.obtain() as server,
        RedisServer.obtain(appendfsync="everysec", auto_aof_rewrite_percentage="0") as of_celery,
        tempfile.TemporaryDirectory(prefix="acemq-") as folder,
    ):
        version = server.execute("SHOW server_version").split()[0]
        broker = f"PostgreSQL {version}, Redis {of_celery.info('server')['redis_version']}"
        places = databases.Places({databases.POSTGRESQL: server}, Path(folder))
        runs = _runs(django.measures(places, of_celery.url, quick=quick), rounds, only)
    targets = _of(django.TARGETS, only)
    return conclude("django", targets, runs, rounds=rounds, quick=quick, broker=broker, left_out=django.left_out())


def _drivers(rounds: int, quick: bool, only: str) -> Results:
    with (
        PostgreSQL.obtain(max_connections="300") as postgresql,
        MariaDB.obtain() as mariadb,
        contextmanager(pooler_of)(postgresql.url) as pooled,
    ):
        places = databases.Places({databases.POSTGRESQL: postgresql, databases.MARIADB: mariadb}, Path())
        with drivers.measures(places, pooled.partition("/")[0], quick=quick) as measures:
            runs = _runs(measures, rounds, only)
        broker = _versions_of_databases(postgresql, mariadb)
    targets = _of(drivers.TARGETS, only)
    return conclude("drivers", targets, runs, rounds=rounds, quick=quick, broker=broker, left_out=drivers.left_out())


def _versions_of_databases(postgresql: PostgreSQL, mariadb: MariaDB) -> str:
    of_mariadb = mariadb.execute("SELECT VERSION()").strip().partition("-")[0]
    return f"PostgreSQL {postgresql.execute('SHOW server_version').split()[0]}, MariaDB {of_mariadb}"


def _on_databases(
    suite: str,
    measures: Callable[..., Sequence[Measure]],
    targets: Sequence[Target],
    left_out: Mapping[str, str] | None = None,
) -> Suite:
    def run(rounds: int, quick: bool, only: str) -> Results:
        with (
            PostgreSQL.obtain() as postgresql,
            MariaDB.obtain() as mariadb,
            tempfile.TemporaryDirectory(prefix="acemq-") as folder,
        ):
            servers = {databases.POSTGRESQL: postgresql, databases.MARIADB: mariadb}
            broker = f"{_versions_of_databases(postgresql, mariadb)}, SQLite {sqlite3.sqlite_version}"
            runs = _runs(measures(databases.Places(servers, Path(folder)), quick=quick), rounds, only)
        return conclude(suite, _of(targets, only), runs, rounds=rounds, quick=quick, broker=broker, left_out=left_out)

    return run


def _on_broker(suite: str, measures: Callable[..., Sequence[Measure]], targets: Sequence[Target]) -> Suite:
    def run(rounds: int, quick: bool, only: str) -> Results:
        with RabbitMQ.obtain() as server:
            broker = f"RabbitMQ {server.ctl('version').strip()}"
            runs = _runs(measures(server.url, quick=quick), rounds, only)
        return conclude(suite, _of(targets, only), runs, rounds=rounds, quick=quick, broker=broker)

    return run


def _in_process(suite: str, measures: Callable[..., Sequence[Measure]], targets: Sequence[Target]) -> Suite:
    def run(rounds: int, quick: bool, only: str) -> Results:
        runs = _runs(measures(quick=quick), rounds, only)
        return conclude(suite, _of(targets, only), runs, rounds=rounds, quick=quick)

    return run


RUN: dict[str, Suite] = {
    "rabbitmq": _rabbitmq,
    "redis": _redis,
    "aws": _aws,
    "kafka": _kafka,
    "databases": _on_databases("databases", databases.measures, databases.TARGETS, databases.left_out()),
    "jobs": _jobs,
    "groups": partial(_on_job_stores, "groups", groups.measures, groups.TARGETS),
    "group_rates": partial(_on_job_stores, "group_rates", group_rates.measures, group_rates.TARGETS),
    "steps": partial(_on_job_stores, "steps", steps.measures, steps.TARGETS),
    "waiting": partial(_on_job_stores, "waiting", waiting.measures, waiting.TARGETS),
    "children": partial(_on_job_stores, "children", children.measures, children.TARGETS),
    "django": _django,
    "drivers": _drivers,
    "operating": _on_databases("operating", operating.measures, operating.TARGETS),
    "deck": _on_databases("deck", deck.measures, deck.TARGETS),
    "explain": _on_databases("explain", explain.measures, explain.TARGETS),
    "others": _on_databases("others", others.measures, others.TARGETS),
    "memory": _in_process("memory", memory.measures, memory.TARGETS),
    "avro": _in_process("avro", avro.measures, avro.TARGETS),
    "telemetry": _in_process("telemetry", telemetry.measures, telemetry.TARGETS),
    "import": _in_process("import", imports.measures, imports.TARGETS),
    "patterns": _on_broker("patterns", patterns.measures, patterns.TARGETS),
    "outbox": _outbox,
    "service": _service,
    "distant": _distant,
    "interfaces": _interfaces,
    "backup": _backup,
    "releases": _releases,
    "growth": _growth,
    "costs": _on_broker("costs", costs.measures, costs.TARGETS),
    "ordered": _on_broker("ordered", ordered.measures, ordered.TARGETS),
    "retries": _on_broker("retries", retries.measures, retries.TARGETS),
    "streams": _on_broker("streams", streams.measures, streams.TARGETS),
    "peers": _on_broker("peers", peers.measures, peers.TARGETS),
    "million": _on_broker("million", million.measures, million.TARGETS),
}


def _runs(measures: Sequence[Measure | BurstMeasure], rounds: int, only: str) -> list[Run]:
    return list(run_rounds([measure for measure in measures if only in measure.name], rounds, _say))


def _of(targets: Sequence[Target], only: str) -> list[Target]:
    return [target for target in targets if only in target.measure]


def _say(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


def _shown(path: Path) -> Path:
    return path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path


if __name__ == "__main__":
    sys.exit(main())
