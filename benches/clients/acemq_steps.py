"""One workflow whose steps are empty, or insert a row under `once`."""

from collections.abc import AsyncIterator, Awaitable, Callable

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from acemq import App, Depends
from acemq.jobs import JobContext
from benches.order import now
from benches.running import Figures, Meter, Task, serve

_INSERT = text("INSERT INTO entries VALUES (:number)")


async def steps(task: Task) -> Figures:
    engine = create_async_engine(task.url.replace("postgresql:", "postgresql+asyncpg:"))
    sessions = async_sessionmaker(engine)
    app = App(database=engine)
    meter = Meter(task.count, task.limit)

    async def get_session() -> AsyncIterator[AsyncSession]:
        async with sessions.begin() as session:
            yield session

    async def empty(number: int) -> None: ...

    @app.once()
    async def once(number: int, session: AsyncSession = Depends(get_session)) -> None:
        await session.execute(_INSERT, {"number": number})

    functions: dict[str, Callable[[int], Awaitable[None]]] = {"empty": empty, "once": once}

    @app.jobs().task("job", keep_result=60)
    async def handle(job: JobContext) -> None:
        for number in range(task.count):
            await job.step(f"step {number}", functions[task.job], number)
            meter.hit(now())

    await app.create_tables()
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE entries (number INTEGER)"))
    async with app.lifespan():
        await (await handle.enqueue()).result()
        async with engine.connect() as connection:
            rows = await connection.scalar(text("SELECT count(*) FROM entries"))
    assert rows == (0 if task.job == "empty" else task.count)
    return meter.figures()


if __name__ == "__main__":
    serve(dict.fromkeys(("empty", "once"), steps))
