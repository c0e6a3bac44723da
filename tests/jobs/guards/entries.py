"""A table for steps to write to, a step that fails once, and the refusal of a step."""

from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq.jobs import JobContext


async def fail_once(job: JobContext) -> None:
    if job.attempt == 1:
        raise OSError("the carrier did not answer")


def is_refused(job, step: str) -> bool:
    has_text = f"step {step!r} leaves a write or a lock in the transaction of its task" in str(job.last_error)
    return has_text and (job.state, job.reason) == ("dead", "fatal")


class Base(DeclarativeBase):
    pass


class Entry(Base):
    __tablename__ = "entries"
    cents: Mapped[int] = mapped_column(primary_key=True)
