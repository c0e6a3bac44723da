"""`make soak`: runs all patterns together on each broker in turn, while servers, connections and workers are killed."""

from __future__ import annotations

import argparse
import asyncio
import secrets
import shutil
import sys
import tempfile
from math import inf
from pathlib import Path

from msgspec.structs import replace

from tests.bad_day import BadDay
from tests.services import CannotBeHad
from tests.soak.results import stored_table
from tests.soak.rollback import play_with_processes
from tests.soak.runner import Soak
from tests.soak.servers import DURABLE_BROKERS, WITHOUT_DISK, start_servers
from tests.soak.stage import play, play_bad_day
from tests.versions.install import CannotInstall


def positive(text):
    if not 0 < float(text) < inf:
        raise argparse.ArgumentTypeError(f"{text} must be a number above 0")
    return float(text)


def parse_options():
    parser = argparse.ArgumentParser(prog="python -m tests.soak", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("--broker", choices=(*DURABLE_BROKERS, WITHOUT_DISK), help="run only on this one; the last one must fail")
    add("--minutes", type=positive, default=10, help="time of sending and killing, on each broker (default: 10)")
    add("--seed", type=int, default=secrets.randbelow(10**9), help="draws the kills (default: at random)")
    add("--rate", type=positive, default=100, help="messages a second that the senders offer (default: 100)")
    add("--kills", type=positive, default=10, help="kills a minute (default: 10)")
    add("--store", action="store_true", help="store the results, also of a failed run, by broker and seed")
    add("--silence", choices=("postgresql", "mariadb"), help="play only a freeze and a failover, on this database")
    add("--table", action="store_true", help="print the table of the stored results, and run nothing")
    options = parser.parse_args()
    if options.store and options.broker == WITHOUT_DISK:
        parser.error(f"a run on {WITHOUT_DISK} only tests the soak itself; leave out --store")
    if options.minutes * 60 < 5:
        parser.error("a run takes at least 5 seconds; raise --minutes")
    return options


def passes(broker, options):
    folder = Path(tempfile.mkdtemp(prefix="acemq-soak-"))
    print(f"Soak on {broker} with seed {options.seed}. The history and the logs are in {folder}", flush=True)
    with start_servers(broker) as servers:
        pace = {"seconds": options.minutes * 60, "rate": options.rate, "kills_per_minute": options.kills}
        result = asyncio.run(Soak(servers, folder, seed=options.seed, **pace).run())
        if broker != WITHOUT_DISK:
            figures = asyncio.run(play_with_processes(servers, folder, together_seconds=min(options.minutes, 5) * 60))
            figures += asyncio.run(play_bad_day(servers, folder, outage_seconds=min(options.minutes, 10) * 60))
            result = replace(result, bad_day=tuple(figures))
    print(result, end="\n\n", flush=True)
    if options.store:
        result.store()
    if not result.failures:
        shutil.rmtree(folder)
    return not result.failures


def survives_silence(broker, database):
    folder = Path(tempfile.mkdtemp(prefix="acemq-soak-"))
    print(f"The logs are in {folder}", flush=True)
    with start_servers(broker, database) as servers:
        asyncio.run(servers.create_tables())
        figures = asyncio.run(play(servers, folder, BadDay.frozen_process, BadDay.failover))
    print(*figures, sep="\n")
    return all(figure.holds for figure in figures)


def main():
    options = parse_options()
    if options.table:
        try:
            print(stored_table())
        except ValueError as reason:
            return str(reason)
        return 0
    try:
        if options.silence:
            return 0 if survives_silence(options.broker or "redis", options.silence) else "A bound was exceeded."
        failed = [
            each for each in ([options.broker] if options.broker else DURABLE_BROKERS) if not passes(each, options)
        ]
    except (CannotBeHad, CannotInstall) as reason:
        return str(reason)
    except KeyboardInterrupt:
        return 130
    return f"The soak failed on {' and '.join(failed)}. Its history and logs are kept." if failed else 0


if __name__ == "__main__":
    sys.exit(main())
