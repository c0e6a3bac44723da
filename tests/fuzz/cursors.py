"""The Deck's cursors. An input is the value of `after=` in an address.

A cursor is refused with status 400, or its link reads back unchanged. In memory and on SQLite, its page is an end of
the whole list. The Deck answers with a page, and never with an error of its own.
"""

from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import quote_from_bytes
from zlib import crc32

from starlette.exceptions import HTTPException
from starlette.requests import Request

from acemq import ConfigurationError, MemoryJobStore, MovableClock
from acemq.deck import Deck
from acemq.deck.access import read_query
from acemq.deck.addresses import address
from acemq.deck.fields import FormFields
from acemq.jobs import Jobs, Place
from acemq.jobs.stores.sql import DbJobStore
from tests.deck.shop import Visitor, by_header
from tests.fuzz.inputs import on_own_loop

START = datetime(2027, 1, 13, 2, 30, tzinfo=UTC)
VIEWS = ("jobs?", "audit?", "dead?fault=f&")
SEEDS = [
    b"2027-01-13T02:30:01+00:00~m",
    b"2027-01-13T03:30:00.000001+01:00~01JH8Z3V5W~x",
    b"1970-01-01T00:00+00:00~a",
    b"9998-12-31 23:59:59-00:00~a%20b&c",
    b"2027-W02-3~\xc3\xa9",
]
WORDS = ["~", "+23:59", "-23:59", ":59.999999", "1970-01-01", "9998-12-31", "0001", "9999", "\u2028", "😀", "x" * 64]


def checker():
    return on_own_loop(_checker())


@asynccontextmanager
async def _checker():
    clock = MovableClock(START)
    with TemporaryDirectory() as folder:
        on_sqlite = DbJobStore(f"sqlite:///{Path(folder, 'jobs.db')}", clock=clock)
        async with Jobs(MemoryJobStore(clock=clock), clock=clock) as first, Jobs(on_sqlite, clock=clock) as second:
            lists = [(jobs, await _fill(jobs, clock)) for jobs in (first, second)]
            visitor = Visitor(Deck(jobs=first, authorize=by_header))
            yield lambda data: _check(data, lists, visitor)


async def _fill(jobs, clock):
    """Add jobs, two at each instant. Return their ids, the newest first."""

    @jobs.task("report")
    async def report() -> None: ...

    for _ in range(2):
        await jobs.enqueue_many([report.call(), report.call()])
        await clock.advance(timedelta(seconds=1))
    return [row.id for row in (await jobs.read.page(Place.ACTIVE)).rows]


async def _check(data, lists, visitor):
    query = f"after={quote_from_bytes(data)}"
    try:
        cursor = _read(query)
        pages = [await jobs.read.page(Place.ACTIVE, after=cursor) for jobs, _ in lists]
    except HTTPException, ConfigurationError:
        statuses = (400, 414)
    else:
        statuses = (200,)
        assert _read(address("jobs", after=cursor).partition("?")[2]) == cursor
        for page, (_, ids) in zip(pages, lists, strict=True):
            assert [row.id for row in page.rows] == ids[len(ids) - len(page.rows) :]
    if (choice := crc32(data) % 50) < len(VIEWS):  # a page takes as long as many other inputs
        response = await visitor.client.get(f"{VIEWS[choice]}{query}")
        assert response.status_code in statuses, response.status_code


def _read(query):
    request = Request({"type": "http", "path": "/audit", "query_string": query.encode()})
    return FormFields(read_query(request)).cursor()
