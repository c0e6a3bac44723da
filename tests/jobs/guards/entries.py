"""A table for steps to write to, and a step that fails once."""

from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq.jobs import JobContext


async def fail_once(job: JobContext) -> None:
    if job.attempt == 1:
        raise OSError("the carrier did not answer")


class Base(DeclarativeBase):
    pass


class Entry(Base):
    __tablename__ = "entries"
    cents: Mapped[int] = mapped_column(primary_key=True)
