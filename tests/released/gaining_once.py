"""A workflow and a saga whose steps commit by themselves, or have `once` if this version of acemq allows that."""

import asyncio
import json
import sys

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from acemq import App, Depends, FatalError, JobContext, Saga, current_job


async def work(url, signal, ids):
    engine = create_async_engine(url)
    sessions = async_sessionmaker(engine)
    app = App("memory://", database=engine)
    jobs = app.jobs()

    async def get_session():
        async with sessions.begin() as session:
            yield session

    async def write(subject: str, result: str = "", session: AsyncSession = Depends(get_session)) -> str:
        name = current_job().step_key.partition("/")[2]
        await session.execute(text("INSERT INTO entries VALUES (:label)"), {"label": f"{subject} {name}{result}"})
        return name

    async def commit_inside(subject: str, result: str = "") -> str:
        async with sessions.begin() as session:
            return await write(subject, result, session)

    book = app.once()(write) if hasattr(jobs, "once") else commit_inside

    @jobs.task("flow")
    async def flow(job: JobContext, subject: str) -> None:
        for name in "ab":
            names = [f"{name}1", f"{name}2"]
            assert await asyncio.gather(*(job.step(each, book, subject) for each in names)) == names
            await job.wait_for(name, None)
        await job.step("c", book, subject)

    async def wait(subject: str) -> None:
        await current_job().wait_for("a", None)

    async def refuse(subject: str) -> None:
        await current_job().wait_for("b", None)
        raise FatalError("refused")

    saga = Saga("pay", str).step("1", book).undo(book).step("wait", wait).step("2", book).undo(book)
    pay = jobs.saga(saga.step("refuse", refuse))
    await app.create_tables()
    async with jobs:
        for job_id in ids:
            assert await jobs.signal(job_id, signal)
        ids = ids or [(await flow.enqueue("flow")).id, (await pay.enqueue("saga")).id]
        await jobs.run("default", until_idle=True)
        found = [await jobs.get(job_id) for job_id in ids]
    await engine.dispose()
    return {job.id: job.reason or job.view or job.state for job in found}


if __name__ == "__main__":
    print(json.dumps(asyncio.run(work(sys.argv[1], sys.argv[2], sys.argv[3:]))))
