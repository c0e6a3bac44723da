"""`python -m benches [suite …]`: runs suites, prints their results and writes them to files."""

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

from benches import backup, distant, features, growth, jobs, parts
from benches.databases import POSTGRESQL, Places
from benches.results import ENOUGH, Results, conclude, summary, write
from benches.rounds import BurstMeasure, Measure, Run, run_rounds
from benches.running import Task
from benches.targets import Target
from tests.services import CannotBeHad, Kafka, PostgreSQL, RabbitMQ, RedisServer
from tests.versions.install import CannotInstall, install_program
from tests.versions.sets import NEWEST, Program

HERE = Path(__file__).parent
type Suite = Callable[[int, bool, str], Results]
"""Arguments: number of rounds, whether to measure quickly, and a text that the names of the measures must contain."""
GROUPS = {
    "goals": ("distant-rabbitmq", "distant-postgresql", "backlogs", "tenants", "enqueues", "steps", "sagas"),
    "distant": ("distant-rabbitmq", "distant-postgresql", "distant-backlog"),
    "parts": ("rabbitmq", "kafka", "redis", "django"),
}
"""Names for several suites. Each suite runs and is published on its own."""
NEWEST_SERVERS = (
    *(each for each in NEWEST.servers if each.name in ("RabbitMQ", "PostgreSQL")),
    Program("Redis", "8", ("redis-server",), "ACEMQ_REDIS_BIN"),
)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = _parser()
    options = parser.parse_args(arguments)
    if unknown := set(options.suites) - {*GROUPS, *RUN}:
        parser.error(f"unknown suite {min(unknown)!r}; known: {', '.join((*GROUPS, *RUN))}")
    if options.rounds is not None and options.rounds < 1:
        parser.error(f"--rounds {options.rounds} measures nothing; give 1 or more")
    if options.newest:
        try:
            os.environ.update({each.variable: str(install_program(each)) for each in NEWEST_SERVERS})
        except CannotInstall as reason:
            parser.error(str(reason))
    rounds = options.rounds or (1 if options.quick else ENOUGH)
    # Only full runs are published. A quick one must not overwrite their results.
    is_look = options.quick or options.only or rounds < ENOUGH
    folder = options.into or HERE / ("scratch" if is_look else "results")
    missed = False
    named = (each for name in options.suites or ["goals"] for each in GROUPS.get(name, [name]))
    for suite in dict.fromkeys(named):
        began = time.monotonic()
        _say(f"{suite}: {rounds} rounds")
        try:
            results = RUN[suite](rounds, options.quick, options.only)
        except (CannotBeHad, RuntimeError, TimeoutError) as reason:  # the other suites still run
            _say(f"{suite}: not measured, {reason}")
            missed = True
            continue
        if not results.runs:
            _say(f"{suite}: not measured, no run{options.only and f' with {options.only!r} in its name'} has ended")
            missed = True
            continue
        path = write(results, folder)
        print(
            f"\n{suite}, {rounds} rounds in {time.monotonic() - began:.0f} s\n{summary(results)}\n-> {_shown(path)}\n"
        )
        missed = missed or any(verdict.met is False for verdict in results.verdicts)
    return 1 if missed and options.check else 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benches", description="Measure acemq and comparable libraries.")
    parser.add_argument("suites", nargs="*", metavar="suite", help=f"of {', '.join((*GROUPS, *RUN))}; default: goals")
    parser.add_argument("--quick", action="store_true", help="few messages and one round; not published")
    parser.add_argument(
        "--only", default="", metavar="TEXT", help="only measures with this in their names; not published"
    )
    parser.add_argument("--rounds", type=int, help=f"{ENOUGH} by default; fewer are published only with --into")
    parser.add_argument(
        "--newest", action="store_true", help="install the newest RabbitMQ, PostgreSQL and Redis with micromamba"
    )
    parser.add_argument("--into", type=Path, help="folder for the results")
    parser.add_argument("--check", action="store_true", help="exit with code 1 if a target is not met")
    return parser


def _distant_on_rabbitmq(
    suite: str,
    measures: Callable[[distant.Services], Sequence[BurstMeasure]],
    targets: Sequence[Target],
    rounds: int,
    quick: bool,
    only: str,
) -> Results:
    with RabbitMQ.obtain() as server, PostgreSQL.obtain(max_connections="800") as database:
        with distant.services(_processes_of(server, database), database, quick=quick) as services:
            runs = distant.with_faster_faststream(_runs(measures(services), rounds, only))
        broker = f"{_version_of(server)}, {_version_of(database)}"
    return conclude(suite, _of(targets, only), runs, rounds=rounds, quick=quick, broker=broker)


def _distant_on_postgresql(rounds: int, quick: bool, only: str) -> Results:
    with PostgreSQL.obtain(max_connections="800") as database:
        servers = Task(job="", database_pid=getattr(database, "pid", 0))
        with distant.services(servers, database, quick=quick) as services:
            runs = _runs(services.on_postgresql(), rounds, only)
        broker = _version_of(database)
    targets = _of(distant.ON_POSTGRESQL, only)
    return conclude("distant-postgresql", targets, runs, rounds=rounds, quick=quick, broker=broker)


def _on_postgresql(
    suite: str,
    measures: Callable[..., Sequence[Measure]],
    targets: Sequence[Target],
    rounds: int,
    quick: bool,
    only: str,
) -> Results:
    with PostgreSQL.obtain() as server:
        runs = _runs(measures(Places({POSTGRESQL: server}, Path()), quick=quick), rounds, only)
        broker = _version_of(server)
    return conclude(suite, _of(targets, only), runs, rounds=rounds, quick=quick, broker=broker)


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
        # A rewrite of the append-only file would take a processor from the candidate that happens to run.
        RedisServer.obtain(appendfsync="everysec", auto_aof_rewrite_percentage="0") as redis,
        tempfile.TemporaryDirectory(prefix="acemq-") as folder,
    ):
        runs = _runs(measures(Places({POSTGRESQL: server}, Path(folder)), redis, quick=quick), rounds, only)
        broker = f"{_version_of(server)}, {_version_of(redis)}"
    return conclude(suite, _of(targets, only), runs, rounds=rounds, quick=quick, broker=broker)


def _rabbitmq(rounds: int, quick: bool, only: str) -> Results:
    with RabbitMQ.obtain() as server:
        runs = _runs(parts.on_rabbitmq(server.url, quick=quick), rounds, only)
        broker = _version_of(server)
    return conclude("rabbitmq", _of(parts.ON_RABBITMQ, only), runs, rounds=rounds, quick=quick, broker=broker)


def _kafka(rounds: int, quick: bool, only: str) -> Results:
    with Kafka.obtain(is_optimized=True) as server:
        runs = _runs(parts.on_kafka(server.url, quick=quick), rounds, only)
        broker = f"Kafka {server.version}"
    return conclude("kafka", _of(parts.ON_KAFKA, only), runs, rounds=rounds, quick=quick, broker=broker)


def _backup(rounds: int, quick: bool, only: str) -> Results:
    with PostgreSQL.obtain(**backup.SETTINGS) as database:
        runs = _runs(backup.quiet_measures(Places({POSTGRESQL: database}, Path()), quick=quick), rounds, only)
        # These clients stay between their bursts, and would disturb the quiet ones.
        with RabbitMQ.obtain() as server:
            processes = _processes_of(server, database)
            with backup.service_measures(processes, database.create_database, quick=quick) as measures:
                runs += _runs(measures, rounds, only)
            broker = f"{_version_of(server)}, {_version_of(database)}"
    return conclude("backup", _of(backup.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _growth(rounds: int, quick: bool, only: str) -> Results:
    runs, broker = growth.measure([case for case in growth.CASES if only in case.measure], _say, quick=quick)
    return conclude("growth", (), runs, rounds=rounds, quick=quick, broker=broker)


def _features(rounds: int, quick: bool, only: str) -> Results:
    with (
        PostgreSQL.obtain() as server,
        RedisServer.obtain(appendfsync="everysec", auto_aof_rewrite_percentage="0") as redis,
    ):
        runs = _runs(features.measures(server, redis, quick=quick), rounds, only)
        broker = f"{_version_of(server)}, {_version_of(redis)}"
    return conclude("features", _of(features.TARGETS, only), runs, rounds=rounds, quick=quick, broker=broker)


def _processes_of(server: RabbitMQ, database: PostgreSQL) -> Task:
    return Task(job="", url=server.url, broker_pid=getattr(server, "pid", 0), database_pid=getattr(database, "pid", 0))


def _version_of(server: RabbitMQ | PostgreSQL | RedisServer) -> str:
    if isinstance(server, RabbitMQ):
        return f"RabbitMQ {server.ctl('version').strip()}"
    if isinstance(server, PostgreSQL):
        return f"PostgreSQL {server.execute('SHOW server_version').split()[0]}"
    return f"Redis {server.info('server')['redis_version']}"


RUN: dict[str, Suite] = {
    "distant-rabbitmq": partial(
        _distant_on_rabbitmq, "distant-rabbitmq", distant.Services.on_rabbitmq, distant.ON_RABBITMQ
    ),
    "distant-postgresql": _distant_on_postgresql,
    "distant-backlog": partial(
        _distant_on_rabbitmq, "distant-backlog", distant.Services.on_a_backlog, distant.ON_A_BACKLOG
    ),
    "backlogs": partial(_on_postgresql, "backlogs", jobs.backlogs, jobs.OF_BACKLOGS),
    "tenants": partial(_on_postgresql, "tenants", jobs.tenants, jobs.OF_TENANTS),
    "enqueues": partial(_on_postgresql, "enqueues", jobs.enqueues, jobs.OF_ENQUEUES),
    "steps": partial(_on_postgresql, "steps", jobs.steps, jobs.OF_STEPS),
    "sagas": partial(_on_postgresql, "sagas", jobs.sagas, jobs.OF_SAGAS),
    "rabbitmq": _rabbitmq,
    "kafka": _kafka,
    "redis": partial(_on_job_stores, "redis", parts.on_redis, parts.ON_REDIS),
    "django": partial(_on_job_stores, "django", parts.in_django, parts.IN_DJANGO),
    "backup": _backup,
    "growth": _growth,
    "features": _features,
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
