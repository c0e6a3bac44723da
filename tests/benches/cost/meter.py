"""Counts the calls and round trips of each lap, and has the work that both programs do."""

import asyncio
import gc
import json
import os
import sys
from collections import Counter
from contextlib import asynccontextmanager
from itertools import pairwise

import msgspec
from sqlalchemy import select, update
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

WARM_LAPS, LAPS = 6, 66
"""The start of a consumer goes on in the background, and adds its calls to up to 20 laps."""
UNCOUNTED = (os.path.dirname(asyncio.__file__), "/selectors.py", "/threading.py", "/concurrent/", "/tests/benches/")
"""The number of the event loop's turns depends on the load of the machine."""


class Order(msgspec.Struct):
    id: int
    account: str


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "accounts"
    id: Mapped[int] = mapped_column(primary_key=True)
    cents: Mapped[int]


async def book(session):
    statement = update(Account).where(Account.id == 1).values(cents=Account.cents + 1)
    await session.execute(statement, execution_options={"synchronize_session": False})


class Meter:
    def __init__(self, database):
        self.engine = create_async_engine(database)
        self.sessions = async_sessionmaker(self.engine)
        self.rows = {}

    @asynccontextmanager
    async def row(self, name):
        """The block calls `lap` until `is_over` is set."""
        self._laps, self.is_over = [Counter()], asyncio.Event()
        self._garbage = []
        yield
        # An answer may come one lap late, so laps count in pairs. A timer adds to some, and to more on a busy machine.
        pairs = [first + second for first, second in pairwise(self._laps[WARM_LAPS:LAPS])]
        trips = sorted(pair.pop("trips", 0) for pair in pairs)[len(pairs) // 3]
        calls = sorted(pairs, key=Counter.total)[len(pairs) // 3]
        self.rows[name] = {"calls": calls.total() / 2, "trips": trips / 2, "garbage": self._garbage}
        if name in os.environ.get("ACEMQ_COST_ROWS", "").split(";"):
            print(
                name, *(f"{count / 2:6} {place}" for place, count in sorted(calls.items())), sep="\n", file=sys.stderr
            )

    def lap(self):
        sys.setprofile(None)
        self._laps.append(Counter())
        if len(self._laps) == WARM_LAPS:
            gc.collect()
            gc.set_debug(gc.DEBUG_SAVEALL)
        elif len(self._laps) == LAPS + 1:
            self._garbage = _classes_in_cycles()
        if len(self._laps) > LAPS:
            self.is_over.set()
        elif len(self._laps) > WARM_LAPS:
            sys.setprofile(self._note)

    async def repeat(self, name, work):
        async with self.row(name):
            for number in range(LAPS):
                await work(Order(number, str(number)))
                self.lap()

    async def own_transaction(self, name, sessions):
        async def read(_):
            async with sessions.begin() as session:
                await session.scalar(select(Account.cents).where(Account.id == 1))

        await self.repeat(name, read)

    def _note(self, frame, event, _):
        code = frame.f_code
        if event != "call":
            return
        if not any(map(code.co_filename.__contains__, UNCOUNTED)):
            self._laps[-1][f"{code.co_filename} {code.co_qualname}"] += 1
        elif code.co_qualname == "_SelectorSocketTransport.write":
            self._laps[-1]["trips"] += frame.f_locals["self"].get_extra_info("peername")[1] == self.engine.url.port


def _classes_in_cycles():
    """Return the classes of acemq of which most laps have left an object to the garbage collector."""
    gc.collect()
    gc.set_debug(0)
    counts = Counter(f"{type(each).__module__}.{type(each).__name__}" for each in gc.garbage)
    gc.garbage.clear()
    return [name for name, count in counts.items() if name.startswith("acemq.") and count > LAPS / 2]


def measure(program):
    """Run a program on the database and the broker of the command line, and print its rows."""

    async def main(database, url, queue):
        meter = Meter(database)
        async with meter.engine.begin() as connection:
            await connection.run_sync(Base.metadata.create_all)
        async with meter.sessions.begin() as session:
            await session.merge(Account(id=1, cents=0))
        await program(meter, url, queue)
        await meter.engine.dispose()
        print(json.dumps(meter.rows))

    asyncio.run(main(*sys.argv[1:]))
