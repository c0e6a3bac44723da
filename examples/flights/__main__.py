"""Takes 1,785 real flights through an outbox, a pipeline and an ordered ledger, kills a worker, and counts the rows.

    make demo                                  needs no server: the broker is a file
    ACEMQ_URL=amqp://localhost make demo       the same on RabbitMQ
    ACEMQ_URL=kafka://localhost make demo      the same on Kafka
    ACEMQ_URL=memory:// make demo              the same in memory, without the kill
    ACEMQ_URL=sqs://eu-west-1 make demo ARGS="--departures 150"      the first 150 on SQS
    ACEMQ_URL='postgresql://localhost/demo?create_schema=true' make demo
    ACEMQ_URL='redis://localhost?allow_loss=true' make demo

Redis needs that option unless it keeps its data in a crash, as after `redis-cli config set appendonly yes`.

Without make, as on Windows: `pip install ".[sql,cli,deck]"`, and then `python -m examples.flights`.

Begin to read at `service.py`, which is the program that you would write. The other files only put it on show:
`story.py` has the five steps, `crash.py` the worker that is killed, and `count.py` the SQL of the final count.
"""

import argparse
import asyncio
import logging
import os
import sys
import time
from pathlib import Path

from acemq import AcemqError
from examples.flights import report
from examples.flights.count import count
from examples.flights.flights import read_rows
from examples.flights.setting import DEFAULT_FILE, LOG_FORMAT, Setting
from examples.flights.tables import UnreadableTable, read_airports


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m examples.flights", description="Environment: ACEMQ_URL.")
    parser.add_argument("--data", type=Path, default=Path(__file__).with_name("data"), help="folder of the CSV files")
    parser.add_argument(
        "--file",
        type=Path,
        default=DEFAULT_FILE,
        help="file of the broker (%(default)s); the service's database and its log are created beside it",
    )
    parser.add_argument("--limit", type=float, default=300, help="time limit of a step in seconds (%(default)s)")
    parser.add_argument("--departures", type=int, metavar="N", help="use only the first N departures (default: all)")
    parser.add_argument("--count", action="store_true", help="run nothing, and count the rows of the last run again")
    options = parser.parse_args()
    if options.departures is not None and options.departures < 1:
        parser.error("--departures must be 1 or more")
    return options


def run_story(setting: Setting) -> list[str] | None:
    """Run the five steps, and return the ids of the replayed flights. `None`: a step has not ended within its limit."""
    # The service reads its URLs when it is imported, here and in the worker that is killed.
    os.environ.update(ACEMQ_URL=setting.broker_url, FLIGHTS_DATABASE_URL=setting.database_url)
    from examples.flights.story import Story

    # acemq logs each dead letter and each failed attempt. The story causes them on purpose, and reports them itself.
    setting.log.write_text("")
    logging.basicConfig(filename=setting.log, format=LOG_FORMAT)
    story = Story(setting)
    try:
        asyncio.run(story.tell())
    except report.StepTimeoutError as error:
        print(error, file=sys.stderr)
        return None
    return story.replayed


def run(options: argparse.Namespace) -> bool:
    """Run the demo, and return whether it was complete and its count is right."""
    began = time.monotonic()
    setting = Setting(
        rows=read_rows(options.data / "flights-2013-01.csv")[: options.departures],
        airports=read_airports(options.data / "airports.csv"),
        missing_airports=read_airports(options.data / "missing-airports.csv"),
        file=options.file,
        given_url=os.environ.get("ACEMQ_URL") or None,
        limit=options.limit,
    )
    replayed = [] if options.count else run_story(setting)
    counted = count(setting.database, setting.rows)
    report.show_count(counted)
    if replayed is None or not counted.is_right:
        return False
    if not options.count:
        report.show_tree(setting, next(iter(replayed), None))
        report.show_next_steps(setting, time.monotonic() - began)
    return True


def main() -> int:
    """Return the exit code: 1 if the count or a file is wrong, or the broker fails."""
    options = parse_options()
    try:
        return 0 if run(options) else 1
    except (AcemqError, OSError, UnreadableTable) as error:
        print(f"{type(error).__name__}: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("Stopped. The next run starts from the beginning.", file=sys.stderr)
        return 130


if __name__ == "__main__":
    sys.exit(main())
