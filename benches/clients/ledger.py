"""The application of the whole service, the same for all candidates: transactions, load and checks.

A writer commits an order and its message. The handler adds the order to the balance of its customer. All runs in one
process, as `examples/payments` does.
"""

import asyncio
import random
import time
from collections.abc import AsyncGenerator, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial
from typing import Protocol

from msgspec.structs import replace
from sqlalchemy import event, func, insert, select, update
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from benches.bursts import Burst, RunBurst, Stopwatch, serve_bursts
from benches.order import Order, new_order
from benches.running import Task

WRITERS = 8
POOL_SIZE = 20
"""Enough for writers, handlers and relay, so that no connection is opened while the clock runs.

A candidate gets one more for each handler that `Task.concurrency` asks for.
"""
CUSTOMERS = 200


class Base(DeclarativeBase): ...


class Booking(Base):
    __tablename__ = "bookings"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    account: Mapped[int]
    total: Mapped[float]


class Account(Base):
    __tablename__ = "accounts"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    balance: Mapped[float] = mapped_column(default=0)
    bookings: Mapped[int] = mapped_column(default=0)


def key_of(order: Order) -> str:
    return str(order.customer.id)


def engine_of(task: Task) -> AsyncEngine:
    url = task.database.replace("postgresql:", "postgresql+asyncpg:")
    return create_async_engine(url, pool_size=_pool_size(task))


def _pool_size(task: Task) -> int:
    return POOL_SIZE + (task.concurrency or 0)


class Messaging(Protocol):
    """What a candidate adds to the application."""

    async def create(self) -> None:
        """Create its tables and its queues."""

    async def send(self, session: AsyncSession, order: Order) -> object:
        """Write the message in the transaction."""

    def running(self) -> AbstractAsyncContextManager[object]:
        """Relay and consume. Each order goes to `Ledger.book`."""
        ...


class MessagingWithBacklog(Messaging, Protocol):
    async def fill(self, orders: list[Order]) -> None:
        """Publish a backlog to the queues, on a new connection."""


class Ledger:
    def __init__(self, task: Task) -> None:
        class Observed(Session): ...

        event.listen(Observed, "after_commit", self._committed)
        self.task, self.engine = task, engine_of(task)
        self.sessions = async_sessionmaker(self.engine, sync_session_class=Observed)
        self.after_placing: Callable[[Order], object] = lambda order: None
        self.keeps_order = True
        self._placed: dict[int, float] = {}
        self._handled: list[tuple[Order, float]] = []
        self._orders: list[Order] = []
        """The orders of the current burst."""
        self._total = 0
        self._all_handled = asyncio.Event()

    async def book(self, session: AsyncSession, order: Order) -> None:
        """The handler. The order counts as handled when the session has committed."""
        more = {"balance": Account.balance + order.total, "bookings": Account.bookings + 1}
        change = update(Account).where(Account.id == order.customer.id).values(more)
        await session.execute(change, execution_options={"synchronize_session": False})
        session.info.setdefault("booked", []).append(order)

    def _committed(self, session: Session) -> None:
        if "booked" in session.info:
            self._handled += [(order, time.perf_counter()) for order in session.info.pop("booked")]
            if len(self._handled) >= len(self._orders):
                self._all_handled.set()
        elif "placed" in session.info:
            self._placed[session.info["placed"].id] = time.perf_counter()
            self.after_placing(session.info["placed"])

    @asynccontextmanager
    async def open(self, messaging: Messaging) -> AsyncGenerator[RunBurst]:
        async with self.engine.begin() as connection:
            await connection.run_sync(Base.metadata.create_all)
            await connection.execute(insert(Account), [{"id": each} for each in range(CUSTOMERS)])
        await messaging.create()
        await asyncio.gather(*(self._connect() for _ in range(_pool_size(self.task))))
        async with messaging.running():
            yield partial(self._serve if self.task.job == "serve" else self._work_off, messaging)
        await self.engine.dispose()

    async def _serve(self, messaging: Messaging, task: Task) -> Burst:
        self._begin_burst(task.count)
        stopwatch = Stopwatch(task)
        await self._place(messaging, self._orders, task.rate)
        burst = await self._end_burst(stopwatch)
        if not task.rate:
            return burst
        return replace(burst, latencies=tuple(at - self._placed[order.id] for order, at in self._handled))

    async def _work_off(self, messaging: MessagingWithBacklog, task: Task) -> Burst:
        """Block the event loop while the queues are filled, so that the worker finds a backlog without a new start."""
        self._begin_burst(task.count)
        with ThreadPoolExecutor(1) as thread:
            thread.submit(asyncio.run, messaging.fill(self._orders)).result()
        return await self._end_burst(Stopwatch(task))

    def _begin_burst(self, count: int) -> None:
        self._orders = _orders(range(self._total, self._total + count))
        self._total += count
        self._placed.clear()
        self._handled.clear()
        self._all_handled.clear()

    async def _end_burst(self, stopwatch: Stopwatch) -> Burst:
        await self._all_handled.wait()
        burst = stopwatch.stop(len(self._orders))
        handled = [order for order, _ in self._handled]
        check_order(self._orders, handled if self.keeps_order else sorted(handled, key=lambda order: order.id))
        async with self.sessions() as session:
            booked = await session.scalar(select(func.sum(Account.bookings)))
        if booked != self._total:
            raise SystemExit(f"the accounts have {booked} bookings for {self._total} orders")
        return burst

    async def _connect(self) -> None:
        async with self.engine.connect():
            await asyncio.sleep(0.1)

    async def _place(self, messaging: Messaging, orders: list[Order], rate: float = 0) -> None:
        """Commit each order with its message. Each customer has one writer, so its order is known."""
        began = time.perf_counter()

        async def write(own: list[Order]) -> None:
            for order in own:
                if rate:
                    await asyncio.sleep(began + (order.id - orders[0].id) / rate - time.perf_counter())
                async with self.sessions.begin() as session:
                    session.add(Booking(id=order.id, account=order.customer.id, total=order.total))
                    await messaging.send(session, order)
                    session.info["placed"] = order

        await asyncio.gather(*(write(orders[writer::WRITERS]) for writer in range(WRITERS)))


def check_order(placed: list[Order], handled: list[Order]) -> None:
    """End the client unless each order was handled once, and those of each customer in their order."""
    if sorted(placed, key=key_of) != sorted(handled, key=key_of):  # the sort is stable
        raise SystemExit("an order is lost, was handled twice, or has passed another one of its customer")


def _orders(ids: range) -> list[Order]:
    order, chance = new_order(), random.Random(ids.start)
    customers = [replace(order.customer, id=each) for each in range(CUSTOMERS)]
    return [replace(order, id=n, customer=chance.choice(customers[n % WRITERS :: WRITERS])) for n in ids]


def serve_with(messaging: Callable[[Ledger], Messaging]) -> None:
    def open_ledger(task: Task) -> AbstractAsyncContextManager[RunBurst]:
        ledger = Ledger(task)
        return ledger.open(messaging(ledger))

    serve_bursts(dict.fromkeys(("serve", "backlog"), open_ledger))


@asynccontextmanager
async def in_background(*loops: Coroutine[object, object, None]) -> AsyncGenerator[None]:
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(each) for each in loops]
        yield
        await asyncio.sleep(0.1)  # the last handler returns its connection
        for task in tasks:
            task.cancel()
