"""The application of the suite `service`, which is the same for all candidates: its transactions, load and checks.

A writer commits an order and its message. The handler adds the order to the balance of its customer. All runs in one
process, as `examples/payments` does. Run as a client, it has no messaging: orders reach the handler through memory.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Protocol

from msgspec.structs import replace
from sqlalchemy import event, func, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from benches.order import Order, new_order
from benches.running import Figures, Meter, Task, percentiles, serve

PARTITIONS = WRITERS = 8
POOL_SIZE = 20
"""Enough for writers, handlers and relay, so that no connection is opened while the clock runs."""
WARM_UP_ORDERS = 80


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


class Messaging(Protocol):
    """What a candidate adds to the application."""

    async def create(self) -> None:
        """Create its tables, and its queues anew."""

    async def send(self, session: AsyncSession, order: Order) -> object:
        """Write the message in the transaction."""

    def running(self) -> AbstractAsyncContextManager[object]:
        """Relay and consume. Each order goes to `Ledger.book`, or in the job `backlog` to `Ledger.note`."""
        ...


class Ledger:
    def __init__(self, task: Task) -> None:
        class Observed(Session): ...

        event.listen(Observed, "after_commit", self._committed)
        self.task, self.engine = task, create_async_engine(task.database, pool_size=POOL_SIZE)
        self.sessions = async_sessionmaker(self.engine, sync_session_class=Observed)
        self.after_placing: Callable[[Order], object] = lambda order: None
        self._placed: dict[int, float] = {}
        self._handled: list[tuple[Order, float]] = []
        self._expected, self._all_handled = 0, asyncio.Event()

    async def book(self, session: AsyncSession, order: Order) -> None:
        """The handler. The order counts as handled when the session has committed."""
        more = {"balance": Account.balance + order.total, "bookings": Account.bookings + 1}
        change = update(Account).where(Account.id == order.customer.id).values(more)
        await session.execute(change, execution_options={"synchronize_session": False})
        session.info["booked"] = order

    def note(self, order: Order) -> None:
        self._handled.append((order, time.perf_counter()))
        if len(self._handled) >= self._expected:
            self._all_handled.set()

    def _committed(self, session: Session) -> None:
        if "booked" in session.info:
            self.note(session.info.pop("booked"))
        elif "placed" in session.info:
            self._placed[session.info["placed"].id] = time.perf_counter()
            self.after_placing(session.info["placed"])

    async def run(self, messaging: Messaging) -> Figures:
        task = self.task
        async with self.engine.begin() as connection:
            await connection.execute(text("DROP SCHEMA public CASCADE"))
            await connection.execute(text("CREATE SCHEMA public"))
            await connection.run_sync(Base.metadata.create_all)
            await connection.execute(insert(Account), [{"id": each} for each in range(task.keys)])
        await messaging.create()
        await asyncio.gather(*(self._connect() for _ in range(POOL_SIZE)))
        warm_up = min(task.count, WARM_UP_ORDERS)
        orders = _orders(warm_up + task.count, task.keys)
        first, measured, meter = orders[:warm_up], orders[warm_up:], Meter(task.count, task.limit)
        async with messaging.running():
            await self._place(messaging, first, task.rate)
            await self._until_handled(len(first))
            if task.job == "backlog":
                async with self.sessions.begin() as session:
                    for order in measured:
                        await messaging.send(session, order)
                meter.start()
            else:
                meter.start()
                await self._place(messaging, measured, task.rate)
            await self._until_handled(len(orders))
            meter.stop()
        meter.messages = task.count
        await self._check(orders)
        await self.engine.dispose()
        if not task.rate:
            return meter.figures()
        waits = [at - self._placed[order.id] for order, at in self._handled[warm_up:]]
        return {**meter.figures(), **percentiles(waits)}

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

    async def _until_handled(self, count: int) -> None:
        self._expected = count
        self._all_handled.clear()
        if len(self._handled) < count:
            try:
                await asyncio.wait_for(self._all_handled.wait(), self.task.limit)
            except TimeoutError:
                raise SystemExit(f"only {len(self._handled)} of {count} orders were handled") from None

    async def _check(self, orders: list[Order]) -> None:
        check_order(orders, [order for order, _ in self._handled])
        async with self.sessions() as session:
            booked = await session.scalar(select(func.sum(Account.bookings)))
        if self.task.job != "backlog" and booked != len(orders):
            raise SystemExit(f"the accounts have {booked} bookings for {len(orders)} orders")


def check_order(placed: list[Order], handled: list[Order]) -> None:
    """End the client unless each order was handled once, and those of each customer in their order."""
    if sorted(placed, key=key_of) != sorted(handled, key=key_of):  # the sort is stable
        raise SystemExit("an order is lost, was handled twice, or has passed another one of its customer")


def _orders(count: int, keys: int) -> list[Order]:
    order, chance = new_order(), random.Random(0)
    customers = [replace(order.customer, id=each) for each in range(keys)]
    return [replace(order, id=n, customer=chance.choice(customers[n % WRITERS :: WRITERS])) for n in range(count)]


def serve_with(messaging: Callable[[Ledger], Messaging]) -> None:
    def run(task: Task) -> Awaitable[Figures]:
        ledger = Ledger(task)
        return ledger.run(messaging(ledger))

    serve({"serve": run, "backlog": run})


class NoMessaging:
    """The two transactions of the application alone. No library can be faster."""

    def __init__(self, ledger: Ledger) -> None:
        self._ledger, self._partitions = ledger, [asyncio.Queue[Order]() for _ in range(PARTITIONS)]
        ledger.after_placing = lambda order: self._partitions[order.customer.id % PARTITIONS].put_nowait(order)

    async def create(self) -> None: ...

    async def send(self, session: AsyncSession, order: Order) -> None: ...

    @asynccontextmanager
    async def running(self) -> AsyncGenerator[None]:
        async with in_background(*map(self._consume, self._partitions)):
            yield

    async def _consume(self, partition: asyncio.Queue[Order]) -> None:
        while True:
            order = await partition.get()
            async with self._ledger.sessions.begin() as session:
                await self._ledger.book(session, order)


@asynccontextmanager
async def in_background(*loops: Coroutine[object, object, None]) -> AsyncGenerator[None]:
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(each) for each in loops]
        yield
        await asyncio.sleep(0.1)  # the last handler returns its connection
        for task in tasks:
            task.cancel()


if __name__ == "__main__":
    serve_with(NoMessaging)
