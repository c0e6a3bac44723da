from contextlib import aclosing
from datetime import timedelta

from clients import model
from sqlalchemy import select
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq.jobs import JobContext, Jobs, current_job

jobs = Jobs("sqlite:///jobs.db")
engine = create_async_engine("sqlite+aiosqlite:///chats.db")
sessions = async_sessionmaker(engine)
DAY = timedelta(days=1)


class Base(DeclarativeBase): ...


class Answer(Base):
    __tablename__ = "answers"
    job: Mapped[str] = mapped_column(primary_key=True)
    turn: Mapped[int] = mapped_column(primary_key=True)
    text: Mapped[str]


# [agent]
async def answer(turn: int, question: str) -> None:
    row = Answer(job=current_job().id, turn=turn, text="")
    async for sentence in model.stream(question):
        row.text += sentence
        async with sessions.begin() as session:
            await session.merge(row)


@jobs.task("agent.v1", retry_after_crash=True)
async def agent(job: JobContext, question: str) -> None:
    for turn in range(100):
        await job.step(f"answer {turn}", answer, turn, question)
        try:
            question = await job.wait_for(
                f"question {turn}", str, signal="question", timeout=DAY
            )
        except TimeoutError:
            return


async def page(job_id: str) -> dict[str, object]:
    async with aclosing(agent.handle(job_id).watch()) as updates:
        now = await anext(updates)  # first, so that an end has all its text
    texts = select(Answer.text).filter_by(job=job_id).order_by(Answer.turn)
    async with sessions() as session:
        answers = list(await session.scalars(texts))
    return {"answers": answers, "state": now.state, "asks": bool(now.signals)}
