from dataclasses import dataclass
from datetime import timedelta

from shop_db import Transaction, engine

from acemq import Ack, App, NotWaitingError, Topology
from acemq.jobs import JobContext

app = App(name="orders", database=engine)
app.declare(Topology().queue("credit.checks").queue("credit.answers"))
outbox, jobs = app.outbox(), app.jobs()


# [workflow]
@dataclass
class CreditCheck:
    job: str
    customer: str


@dataclass
class CreditAnswer:
    job: str
    is_granted: bool


@app.once()
async def ask(check: CreditCheck, session: Transaction) -> None:
    await outbox.bind(session).send("credit.checks", check)


@jobs.task("order.approve.v1", retry_after_crash=True, keep_result=3600)
async def approve(job: JobContext, customer: str) -> bool:
    await job.step("ask", ask, CreditCheck(job.id, customer))
    try:
        return await job.wait_for("credit", bool, timeout=timedelta(days=1))
    except TimeoutError:
        return False


@app.consume("credit.answers", CreditAnswer)
async def answered(answer: CreditAnswer) -> Ack | None:
    try:
        await jobs.signal(answer.job, "credit", answer.is_granted)
    except NotWaitingError as error:
        if answer.is_granted and not error.is_repeat:
            return Ack.park("the credit came too late, and must be released")
    return None
