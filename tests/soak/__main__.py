"""`make soak`: runs all patterns together on each broker in turn, while servers, connections and workers are killed."""

import argparse
import asyncio
import secrets
import shutil
import sys
import tempfile
from math import inf
from pathlib import Path

from tests.services import CannotBeHad
from tests.soak.day import EVENTS, play_day
from tests.soak.day_results import stored_days_table
from tests.soak.results import stored_table
from tests.soak.runner import Soak
from tests.soak.servers import DURABLE_BROKERS, KAFKA_CLUSTER, RABBITMQ_CLUSTER, WITHOUT_DISK, start_servers
from tests.versions.install import CannotInstall

DAY_MINUTES = {RABBITMQ_CLUSTER: 45, KAFKA_CLUSTER: 15, "redis": 15, "postgresql": 15}


def positive(text):
    if not 0 < float(text) < inf:
        raise argparse.ArgumentTypeError(f"{text} must be a number above 0")
    return float(text)


def parse_options():
    parser = argparse.ArgumentParser(prog="python -m tests.soak", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("--broker", choices=(*DURABLE_BROKERS, WITHOUT_DISK), help="run only on this one; the last one must fail")
    add("--bad-day", action="store_true", help="take the payments service through all events, with kills between them")
    add("--backup", action="store_true", help="keep a snapshot open on PostgreSQL, and commit some work late")
    add("--minutes", type=positive, help="time on each broker (default: 10; a bad day: 15, and 45 on RabbitMQ)")
    add("--seed", type=int, default=secrets.randbelow(10**9), help="draws the kills and events (default: at random)")
    add("--rate", type=positive, help="messages a second that the senders offer (default: 100; a bad day: 2 payments)")
    add("--kills", type=positive, help="kills a minute, without --bad-day (default: 10)")
    add("--events", nargs="+", choices=EVENTS, help="play only these events of the bad day, by default once")
    add("--database", choices=("postgresql", "mariadb"), help="the database of the bad day (default: postgresql)")
    add("--store", action="store_true", help="store the results, also of a failed run")
    add("--table", action="store_true", help="print the table of the stored results, and run nothing")
    options = parser.parse_args()
    if (options.store or options.bad_day) and options.broker == WITHOUT_DISK:
        parser.error(f"a run on {WITHOUT_DISK} only tests the soak itself; leave out --store and --bad-day")
    if (options.events or options.database) and (options.store or not options.bad_day):
        parser.error("--events and --database vary the bad day; use them with --bad-day, and without --store")
    if options.backup and (options.bad_day or options.store):
        parser.error("--backup varies the run with kills; use it without --bad-day and --store")
    if options.bad_day and options.kills:
        parser.error("a bad day has one kill after each event; leave out --kills")
    if options.minutes and options.minutes * 60 < 5:
        parser.error("a run takes at least 5 seconds; raise --minutes")
    return options


def passes(broker, options):
    folder = Path(tempfile.mkdtemp(prefix="acemq-soak-"))
    print(f"Soak on {broker} with seed {options.seed}. The history and the logs are in {folder}", flush=True)
    result = (run_day if options.bad_day else run_kills)(broker, folder, options)
    print(result, end="\n\n", flush=True)
    if options.store:
        result.store()
    if not result.failures:
        shutil.rmtree(folder)
    return not result.failures


def run_kills(broker, folder, options):
    pace = {"seconds": (options.minutes or 10) * 60, "rate": options.rate or 100, "has_backup": options.backup}
    with start_servers(broker) as servers:
        return asyncio.run(Soak(servers, folder, seed=options.seed, kills_per_minute=options.kills or 10, **pace).run())


def run_day(broker, folder, options):
    minutes = options.minutes or (0 if options.events else DAY_MINUTES.get(broker, 15))
    pace = {"seconds": minutes * 60, "rate": options.rate or 2}
    with start_servers(broker, options.database or "postgresql", may_share=True) as servers:
        return asyncio.run(play_day(servers, folder, options.events or list(EVENTS), seed=options.seed, **pace))


def main():
    options = parse_options()
    if options.table:
        try:
            print(stored_days_table() if options.bad_day else stored_table())
        except ValueError as reason:
            return str(reason)
        return 0
    brokers = DAY_MINUTES if options.bad_day else DURABLE_BROKERS
    try:
        failed = [each for each in ([options.broker] if options.broker else brokers) if not passes(each, options)]
    except (CannotBeHad, CannotInstall) as reason:
        return str(reason)
    except KeyboardInterrupt:
        return 130
    return f"The soak failed on {' and '.join(failed)}. Its history and logs are kept." if failed else 0


if __name__ == "__main__":
    sys.exit(main())
