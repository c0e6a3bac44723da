"""A pipeline handles 1,785 departures from New York. 52 of them fail, and are replayed after the data is completed.

    make demo                                  needs no server: the broker is a file. A stopped run can be continued
    ACEMQ_URL=amqp://localhost make demo       the same on RabbitMQ
    ACEMQ_URL=redis://localhost make demo      the same on Redis
    ACEMQ_URL=kafka://localhost make demo      the same on Kafka
    ACEMQ_URL=memory:// make demo              the same in memory
    ACEMQ_URL=sqs://eu-west-1 make demo ARGS="--departures 150"      the first 150 on SQS

Then two processes write each aircraft's flights to a ledger, in order. One of them is killed.

Begin to read at `demo()`. `flights.py` has the three steps, `account.py` counts the flights, `ledger.py` keeps the
ledger, `report.py` prints the results, and `logbook.py` lets a later run continue a stopped one.
"""

from __future__ import annotations

import argparse
import asyncio
import logging
import os
import sys
import tempfile
import time
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import asynccontextmanager, closing
from datetime import timedelta
from pathlib import Path
from typing import Any

import acemq
from acemq import AceMQ, AcemqError, MemoryIdempotencyStore, Pipeline, RetryPolicy, RunningPipeline
from examples.flights import ledger, report, tables
from examples.flights.account import Sums, dead_letters_of, remove_queue, sums_of, take_stock
from examples.flights.flights import Desk, Row, UnknownAirport, read_rows
from examples.flights.logbook import Logbook, Sender, log_of, sender_to

FIRST = Sums(recorded=1_721, ended_early=12, dead=52)

WINDOW = 100
"""Departures that are sent at once."""
FILE = "sqlite:///"


async def demo(url: str, data: Path, limit: timedelta, departures: int | None = None) -> None:
    """Run all stages, with all departures or the first ones. Raises `WrongSums` after a stage with wrong sums."""
    rows = read_rows(data / "flights-2013-01.csv")[:departures]
    airports = tables.read_airports(data / "airports.csv")
    expected = FIRST if departures is None else sums_of(rows, airports)
    database = Path(url.removeprefix(FILE)) if url.startswith(FILE) else None
    with closing(Logbook(database and log_of(database))) as logbook:
        desk = Desk(airports, logbook.note)
        logbook.read_into(desk)
        # SQLite has one writer at a time, so a step may have to wait while departures are sent.
        patience = timedelta(seconds=60 if database else 10)
        async with acemq.connect(url, name="flights-demo", publish_timeout=patience) as mq:
            # A row that cannot be parsed, and an unknown airport, would fail again. They are dead-lettered at once.
            retry = RetryPolicy.fixed(3, timedelta(seconds=1)).except_for(UnknownAirport)
            # SQS can deliver a message twice without any fault. The steps would then count it twice.
            once: dict[str, Any] = {"idempotency": MemoryIdempotencyStore()} if url.startswith("sqs") else {}
            flights = (
                mq.pipeline("flights", Row)
                .step("parse", desk.parse, retry=RetryPolicy.none(), **once)
                .step("enrich", desk.enrich, retry=retry, **once)
                .step("record", desk.record, **once)
            )
            async with sender_to(database) as sender:
                await run(mq, flights, desk, rows, expected, airports, data, limit, sender, logbook)

    keyed = sum(tables.known(row.tailnum) is not None for row in rows)
    with tempfile.TemporaryDirectory() as folder, report.progress("ledger", keyed) as show:
        try:
            async with asyncio.timeout(limit.total_seconds()):
                kept = await ledger.run(url, rows, Path(folder), show)
        except TimeoutError:
            raise TimeoutError(f"no complete ledger after {limit.total_seconds():g} s; raise --limit") from None
    report.check_ledger("3. A ledger for each aircraft, in order", kept, rows)


async def run(
    mq: AceMQ,
    flights: Pipeline[Row, Any],
    desk: Desk,
    rows: Sequence[Row],
    expected: Sums,
    airports: dict[str, tables.Airport],
    data: Path,
    limit: timedelta,
    sender: Sender | None,
    logbook: Logbook,
) -> None:
    goes_on = sender is not None and sender.sent > 0
    if goes_on:
        report.say(f"Connected to {mq.state.endpoint}. An earlier run was stopped, and this one goes on from there.")
    else:
        removed = await remove_queues(mq, flights)
        report.say(f"Connected to {mq.state.endpoint}. Queues of an earlier run, now removed: {removed}.")
    queues = [queue.name for queue in flights.topology().queues if queue.name.startswith("flights.")]
    waiting = sum([(await mq.depth(queue)).ready for queue in queues if queue.count(".") == 1]) if goes_on else 0

    async with flights.start() as running:
        before = 0
        if not logbook.replaying:
            earlier = await accounted_for(mq, running, desk)
            with report.progress("departures", len(rows)) as show:
                async with at_most(limit):
                    await send(running, rows, lambda done: show(done + earlier), sender)
                    await until_ended(running, len(rows) - earlier, lambda done: show(done + earlier))
                    # A run that the stop has interrupted is repeated, and was counted twice.
                    while goes_on and await accounted_for(mq, running, desk) < len(rows):
                        await asyncio.sleep(0.02)
            first = await take_stock(mq, running, desk, rows, goes_on)
            report.check("1. All departures sent", first, expected)
            report.show_dead_letters(first.dead_letters)
            logbook.note("replay", "all of them")
            before = ended(running)
            waiting = 0

        airports |= tables.read_airports(data / "missing-airports.csv")
        with report.progress("replayed", expected.dead) as show:
            async with at_most(limit):
                replayed = await mq.replay(dead_letters_of(running, "enrich")).run()
                await until_ended(running, waiting + replayed.replayed, show, since=before)

    # The pipeline is closed: messages that it had not acknowledged would be in their queues again, and be counted.
    last = await take_stock(mq, running, desk, rows, goes_on)
    report.check("2. Airports added, dead letters replayed", last, expected.after_replay())
    report.show_arrivals(desk.arrivals.values(), tables.read_airlines(data / "airlines.csv"))


async def remove_queues(mq: AceMQ, pipeline: Pipeline[Any, Any]) -> int:
    """Delete the queues of an earlier run, whose messages would be counted in this one. Returns their number."""
    names = [queue.name + kind for queue in pipeline.topology().queues for kind in ("", ".dlq", ".parked")]
    return sum([await remove_queue(mq, name) for name in names])


async def send(
    running: RunningPipeline[Row, Any], rows: Sequence[Row], show: Callable[[int], None], sender: Sender | None
) -> None:
    """Send all rows. The steps handle them meanwhile."""
    for start in range(sender.sent if sender is not None else 0, len(rows), WINDOW):
        window = rows[start : start + WINDOW]
        if sender is not None:
            await sender.send(running, window)
            # SQLite has one writer, and others look for its lock ten times a second. Without a pause, the steps could
            # not write before the last row is sent. On a busy machine, their messages would be delivered again.
            await asyncio.sleep(0.15)
        else:
            await asyncio.gather(*map(running.send, window))
        show(ended(running))


async def accounted_for(mq: AceMQ, running: RunningPipeline[Any, Any], desk: Desk) -> int:
    """Return how many flights are recorded, cancelled or dead-lettered, also by earlier runs of the program."""
    dead = (await mq.depth(dead_letters_of(running, "enrich"))).ready
    return desk.recorded.total() + desk.cancelled.total() + dead


async def until_ended(
    running: RunningPipeline[Any, Any], runs: int, show: Callable[[int], None], *, since: int = 0
) -> None:
    while (done := ended(running) - since) < runs:
        show(done)
        await asyncio.sleep(0.02)
    show(done)


def ended(running: RunningPipeline[Any, Any]) -> int:
    """Return how many runs have ended, with or without success. A run that failed and was replayed counts twice."""
    counters = running.counters
    return counters.completed + counters.ended_early + counters.failed


@asynccontextmanager
async def at_most(limit: timedelta) -> AsyncGenerator[None, None]:
    """End the block after this time. The check that follows reports what is missing."""
    try:
        async with asyncio.timeout(limit.total_seconds()):
            yield
    except TimeoutError:
        report.say(f"Not done after {limit.total_seconds():g} s.")


def remove_file(url: str) -> None:
    """Delete the files of a finished run, so that the next one begins anew."""
    if url.startswith(FILE):
        database = Path(url.removeprefix(FILE))
        for path in (
            database,
            *(database.with_name(database.name + end) for end in ("-wal", "-shm")),
            log_of(database),
        ):
            path.unlink(missing_ok=True)


def main() -> int:
    """Run the example and return its exit code: 1 if a sum or a file is wrong, or the broker fails."""
    parser = argparse.ArgumentParser(prog="python -m examples.flights", description="Environment: ACEMQ_URL.")
    parser.add_argument("--data", type=Path, default=Path(__file__).with_name("data"), help="folder of the CSV files")
    parser.add_argument("--file", type=Path, default=Path("flights-demo.db"), help="file of the broker (%(default)s)")
    parser.add_argument("--limit", type=float, default=300, help="time limit of a stage in seconds (%(default)s)")
    parser.add_argument("--departures", type=int, metavar="N", help="use only the first N departures (default: all)")
    options = parser.parse_args()
    if options.departures is not None and options.departures < 1:
        parser.error("--departures must be 1 or more")
    # acemq would log each dead-lettered message and the halted partition. This program reports them itself.
    logging.getLogger("acemq").setLevel(logging.CRITICAL)
    began = time.monotonic()
    url = os.environ.get("ACEMQ_URL") or f"{FILE}{options.file}"
    if url.startswith(FILE):
        report.say(f"The messages are in {Path(url.removeprefix(FILE)).absolute()}")
    try:
        asyncio.run(demo(url, options.data, timedelta(seconds=options.limit), options.departures))
    except report.WrongSums as wrong:
        print(f"Wrong:\n{wrong}", file=sys.stderr)
        remove_file(url)
        return 1
    except (AcemqError, OSError, tables.UnreadableTable) as error:  # a TimeoutError is an OSError
        print(f"{type(error).__name__}: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("Stopped.", file=sys.stderr)
        return 130
    remove_file(url)
    report.say(f"Nothing lost, in {time.monotonic() - began:.1f} s.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
