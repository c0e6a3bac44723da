"""One process of the bad day: `examples/payments` with a workflow added, and with none of its options changed."""

import asyncio
import logging
import os
import signal
import sys
import threading
import time

import msgspec
import uvicorn
from fastapi import Response
from sqlalchemy import Double, String, event, func, select
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import Mapped, mapped_column, object_session

from acemq import PartitionCountError, RetryPolicy
from acemq.jobs import JobContext
from examples.payments.app import Base, Booking, Payment, Transaction, app, engine, jobs, ledger, pay, sessions, web
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.soak.plan import GATEWAY_AWAY, Plan, freeze_file, outage_file
from tests.support.builds import Build

plan = msgspec.json.decode(sys.argv[1], type=Plan)
history = Recorder(plan.record)
ledger.partitions(plan.partitions)


class Effect(Base):
    """A run of the handler `book` that was committed."""

    __tablename__ = "effects"
    id: Mapped[int] = mapped_column(primary_key=True)
    payment: Mapped[str] = mapped_column(String(64))
    at: Mapped[float] = mapped_column(Double)


@event.listens_for(Booking.balance, "set")
def call_gateway(booking, *_):
    """This runs in the handler `book`, within the transaction of `once`."""
    if outage_file(plan.record).exists():
        raise ConnectionError(GATEWAY_AWAY)
    if (request := freeze_file(plan.record, os.getpid())).exists():
        request.unlink()
        os.kill(os.getpid(), signal.SIGSTOP)
    object_session(booking).add(Effect(payment=booking.id, at=time.time()))


class RefusedError(Exception): ...


async def call_bank(payment_id: str, action: str) -> None:
    """Refuse only the first deposit, so that a workflow which forgets the failure moves the money twice."""
    if action == "deposit" and f"{payment_id}:refused" not in history.ids("bank"):
        history.note("bank", f"{payment_id}:refused")
        raise RefusedError
    history.note("bank", f"{payment_id}:{action}")


@jobs.task("transfer", retry_after_crash=True)
async def transfer(job: JobContext, payment_id: str) -> None:
    await job.step("withdraw", call_bank, payment_id, "withdraw")
    try:
        await job.step("deposit", call_bank, payment_id, "deposit", retry=RetryPolicy.none())
    except RefusedError:
        await job.step("refund", call_bank, payment_id, "refund")
    await job.sleep("cool-off", 20)
    await job.step("close", call_bank, payment_id, "close")


@jobs.task("statement")
async def statement(name: str) -> None:
    seconds = 0 if history.lines(name) else 600
    sleep = func.pg_sleep if engine.dialect.name == "postgresql" else func.sleep
    async with sessions.begin() as session:
        await session.connection()
        history.note(name, "begins")
        try:
            await session.execute(select(sleep(seconds)))
        except BaseException:
            history.note(name, "fails")
            raise
    history.note(name, "succeeds")


@web.post("/transfers", status_code=202)
async def pay_and_transfer(payment: Payment, session: Transaction) -> None:
    await pay(payment, session)
    await transfer.enqueue_in(session, payment.id)


@web.post("/statements/{name}", status_code=202)
async def ask_for_statement(name: str) -> None:
    await statement.enqueue(name)


@web.get("/health")
async def health() -> dict[str, object]:
    return (await app.mq.health()).as_dict()


@web.exception_handler(IntegrityError)
async def refuse_repeat(*_):
    return Response(status_code=409)


@app.running
async def run_build(mq):
    def note(*effect):
        history.note(plan.build.deploy, msgspec.json.encode((*effect, time.time())).decode())

    if plan.build:
        await Build(mq, mq.jobs(plan.build.job_store), is_new=plan.build.is_new, note=note).start()
    yield


async def serve():
    server = uvicorn.Server(uvicorn.Config(web, port=plan.port, lifespan="off", ws="none", log_level="critical"))
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # Uvicorn raises the signal again when it has stopped.
    async with app.lifespan():
        queue = await ledger.declared()
        serving = asyncio.create_task(server.serve())
        owned = None
        while not serving.done():
            if server.started and owned != queue.owned_partitions:
                owned = queue.owned_partitions
                history.note("owns", ",".join(map(str, owned)))
            await asyncio.wait([serving], timeout=0.25)
        await serving


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(process)d %(name)s: %(message)s", level=logging.INFO)
    threading.Thread(target=end_with_stdin, daemon=True).start()
    try:
        asyncio.run(serve())
    except PartitionCountError:
        history.note("refused")
    os.nice(19)  # Seven interpreters that end at once would starve the process that takes over.
