"""Twenty small services with their tests. Each has a correct form, and with `wrong` one that a crash breaks.

The mistakes are model-labelled: a model has chosen them as kinds that public bug reports describe.
"""

import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Annotated

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession, async_sessionmaker

from acemq import App, Depends, From, MemoryIdempotencyStore, Message, Routes, RoutingSlip, Saga, Topology
from acemq.errors import FatalError
from acemq.jobs import Dedupe, JobContext, current_job
from acemq.testing import MessageHarness

SERVICES = []


def service(test):
    SERVICES.append(test)
    return test


class World:
    """An `App` with one table of texts, and a provider that ignores a call whose key it knows."""

    def __init__(self, engine: AsyncEngine, folder: Path, *, wrong: bool, crashes: bool) -> None:
        self.folder, self.wrong, self._crashes = folder, wrong, crashes
        self.sessions = async_sessionmaker(engine)
        self.app = App(name="shop", database=engine)
        self.app.declare(Topology().queue("in", dead_letter=True).queue("out"))
        self.outbox, self.jobs = self.app.outbox(), self.app.jobs()
        self.once_unless_wrong = (lambda function: function) if wrong else self.app.once()
        self._calls = {}

        async def get_session() -> AsyncIterator[AsyncSession]:
            async with self.sessions.begin() as session:
                yield session

        self.Session = Annotated[AsyncSession, Depends(get_session)]

    async def call(self, what: str, key: object = None) -> None:
        self._calls.setdefault(key or object(), what)

    @property
    def calls(self) -> list[str]:
        return sorted(self._calls.values())

    async def rows(self) -> list[str]:
        async with self.sessions() as session:
            return sorted(await session.scalars(text("SELECT what FROM facts")))

    @asynccontextmanager
    async def running(self) -> AsyncIterator[MessageHarness]:
        await self.app.create_tables()
        async with self.sessions.begin() as session:
            await session.execute(text("DROP TABLE IF EXISTS facts"))
            await session.execute(text("CREATE TABLE facts (what varchar(100), code varchar(100) UNIQUE)"))
        async with MessageHarness(self.app, outbox=self.outbox.store, crashes=self._crashes) as h:
            yield h

    @asynccontextmanager
    async def after_one_message(self) -> AsyncIterator[MessageHarness]:
        async with self.running() as h:
            await h.mq.send("in", "a")
            await h.run_until_idle(60)
            yield h

    @asynccontextmanager
    async def after_job(self, task, *arguments, state="succeeded") -> AsyncIterator[MessageHarness]:
        async with self.running() as h:
            assert (await h.run(await task.enqueue(*arguments))).state == state
            await h.run_until_idle(60)
            yield h


async def add(session: AsyncSession, what: str, code: str | None = None) -> None:
    await session.execute(text("INSERT INTO facts VALUES (:what, :code)"), {"what": what, "code": code})


async def has(session: AsyncSession, what: str) -> bool:
    return await session.scalar(text("SELECT 1 FROM facts WHERE what = :what"), {"what": what}) is not None


# Handlers


@service
async def wallet_is_credited_without_once(w: World):
    @w.app.consume("in", str)
    @w.once_unless_wrong
    async def credit(account: str, session: w.Session) -> None:
        await add(session, account)

    async with w.after_one_message():
        assert await w.rows() == ["a"]


@service
async def login_code_is_mailed_without_a_key(w: World):
    @w.app.consume("in", str)
    async def mail(message: Message[str]) -> None:
        await w.call(message.payload, None if w.wrong else message.id)

    async with w.after_one_message():
        assert w.calls == ["a"]


@service
async def event_is_sent_after_the_commit(w: World):
    @w.app.consume("in", str)
    async def register(user: str) -> None:
        async with w.sessions.begin() as session:
            if await has(session, user):
                return
            await add(session, user)
            if not w.wrong:
                await w.outbox.bind(session).send("out", user)
        if w.wrong:
            await w.app.mq.send("out", user)

    async with w.after_one_message() as h:
        assert [each.payload for each in h.published(str, queue="out")] == ["a"]


@service
async def job_is_enqueued_after_the_commit(w: World):
    @w.jobs.task("thumbnail")
    async def thumbnail(image: str) -> None: ...

    @w.app.consume("in", str)
    async def upload(image: str) -> None:
        async with w.sessions.begin() as session:
            if is_new := not await has(session, image):
                await add(session, image)
        if is_new or not w.wrong:
            await thumbnail.options(dedupe=Dedupe(image, until=timedelta(days=1))).enqueue(image)

    async with w.after_one_message() as h:
        assert [job.state for job in h.enqueued(thumbnail)] == ["succeeded"]


@service
async def processed_id_is_stored_in_a_later_transaction(w: World):
    @w.app.consume("in", str)
    async def book(entry: str) -> None:
        async with w.sessions() as session:
            if not await has(session, "seen"):
                await add(session, entry)
                if w.wrong:
                    await session.commit()
                await add(session, "seen")
                await session.commit()

    async with w.after_one_message():
        assert await w.rows() == ["a", "seen"]


@service
async def processed_ids_are_kept_in_memory(w: World):
    seen = set()

    @w.app.consume("in", str)
    @w.once_unless_wrong
    async def count(message: Message[str], session: w.Session) -> None:
        if not (w.wrong and message.id in seen):
            seen.add(message.id)
            await add(session, message.payload)

    async with w.after_one_message():
        assert await w.rows() == ["a"]


@service
async def unique_row_dead_letters_its_duplicate(w: World):
    @w.app.consume("in", str)
    async def sign_up(user: str, session: w.Session) -> None:
        if w.wrong or not await has(session, user):
            await add(session, user, code=user)

    async with w.after_one_message():
        assert await w.rows() == ["a"]


@dataclass
class Placed:
    order: str


@dataclass
class Ship:
    order: str


@service
async def command_gets_a_new_id_at_each_delivery(w: World):
    bus = w.app.bus(Routes().event(Placed).command(Ship), group="shop")

    @bus.handle(Placed)
    async def plan(event: Placed) -> None:
        await bus.send(Ship(event.order), message_id=str(uuid.uuid4()) if w.wrong else f"ship {event.order}")

    @bus.handle(Ship)
    @w.app.once()
    async def ship(command: Ship, session: w.Session) -> None:
        await add(session, command.order)

    async with w.running() as h:
        await bus.publish(Placed(order := uuid.uuid4().hex))
        await h.run_until_idle(60)
        assert await w.rows() == [order]


@service
async def projection_of_a_stream_lacks_once(w: World):
    w.app.declare(Topology().stream("logins"))
    logins = w.app.stream("logins", str)

    @logins.read(start=From.first())
    @w.once_unless_wrong
    async def project(user: str, session: w.Session) -> None:
        await add(session, user)

    async with w.running() as h:
        for user in "ab":
            await logins.publish(user)
        await h.run_until_idle(60)
        assert await w.rows() == ["a", "b"]


@service
async def payout_has_the_key_of_its_batch(w: World):
    payouts = w.app.ordered("payouts", str).partitions(1).keyed_by(lambda _: "ada")

    @payouts.consume_batches(most=8)
    @w.app.once()
    async def pay(names: list[str], session: w.Session) -> None:
        batch = uuid.uuid4()
        for name in names:
            await add(session, name)
            await w.call(name, (batch, name) if w.wrong else name)

    async with w.running() as h:
        await payouts.send_many(list("abc"))
        await h.run_until_idle(60)
        assert w.calls == await w.rows() == ["a", "b", "c"]


@service
async def step_of_a_pipeline_appends_to_its_file(w: World):
    file = w.folder / "export.csv"

    def export(line: str) -> str:
        with file.open("a" if w.wrong else "w") as output:
            output.write(line)
        return line

    @w.app.once()
    async def note(line: str, session: w.Session) -> None:
        await add(session, line)

    exports = w.app.pipeline("exports", str).step("export", export).step("note", note)
    async with w.running() as h:
        await exports.send("a")
        await h.run_until_idle(60)
        assert [file.read_text()] == await w.rows() == ["a"]


@service
async def stop_of_a_slip_lacks_once(w: World):
    @w.app.consume("in", str)
    @w.once_unless_wrong
    async def pay(message: Message[str], session: w.Session) -> None:
        await add(session, message.payload)
        await w.app.mq.forward(RoutingSlip.of(message).advance(), message.payload, message.envelope)

    async with w.running() as h:
        await h.mq.send_along(RoutingSlip.start_of("in", "out"), "a")
        await h.run_until_idle(60)
        assert [each.payload for each in h.published(str, queue="out")] == await w.rows() == ["a"]


@service
async def claim_is_in_another_store_than_the_rows(w: World):
    @w.app.consume("in", str, idempotency=MemoryIdempotencyStore())
    @w.once_unless_wrong
    async def bill(order: str, session: w.Session) -> None:
        await add(session, order)

    async with w.after_one_message():
        assert await w.rows() == ["a"]


@service
async def responder_reserves_at_each_request(w: World):
    @w.app.respond("in", str)
    async def reserve(order: str, session: w.Session) -> bool:
        if w.wrong or not await has(session, order):
            await add(session, order)
        return True

    async with w.running() as h:
        assert await h.mq.request("", "in", "a", bool)
        await h.run_until_idle(60)
        assert await w.rows() == ["a"]


# Jobs


@service
async def task_needs_the_upload_that_it_has_deleted(w: World):
    (upload := w.folder / "upload").write_text("a")

    @w.jobs.task("import")
    async def import_upload() -> None:
        if w.wrong or upload.exists():
            await w.call(upload.read_text(), "import")
            upload.unlink()

    async with w.after_job(import_upload):
        assert w.calls == ["a"]


@service
async def task_fans_out_outside_of_a_transaction(w: World):
    @w.jobs.task("mail")
    async def mail(job: JobContext, to: str) -> None:
        await w.call(to, job.id)

    @w.jobs.task("newsletter")
    @w.once_unless_wrong
    async def newsletter(session: w.Session) -> None:
        await w.jobs.enqueue_many([mail.call(to) for to in "ab"])

    async with w.after_job(newsletter):
        assert w.calls == ["a", "b"]


@service
async def task_enqueues_after_its_commit(w: World):
    @w.jobs.task("receipt")
    async def receipt() -> None: ...

    @w.jobs.task("renew")
    async def renew() -> None:
        async with w.sessions.begin() as session:
            if await has(session, "renewed"):
                return
            await add(session, "renewed")
            if not w.wrong:
                await receipt.enqueue_in(session)
        if w.wrong:
            await receipt.enqueue()

    async with w.after_job(renew) as h:
        assert len(h.enqueued(receipt)) == 1


@service
async def task_enqueues_a_batch_after_its_commit(w: World):
    @w.jobs.task("receipt")
    async def receipt(copy: int) -> None: ...

    @w.jobs.task("renew")
    async def renew() -> None:
        calls = [receipt.call(1), receipt.call(2)]
        async with w.sessions.begin() as session:
            if await has(session, "renewed"):
                return
            await add(session, "renewed")
            if not w.wrong:
                await w.jobs.enqueue_many_in(session, calls)
        if w.wrong:
            await w.jobs.enqueue_many(calls)

    async with w.after_job(renew) as h:
        assert len(h.enqueued(receipt)) == 2


@service
async def workflow_draws_an_id_outside_of_a_step(w: World):
    async def new_id() -> str:
        return uuid.uuid4().hex

    @w.app.once()
    async def store(reference: str, session: w.Session) -> None:
        await add(session, reference)

    @w.jobs.task("install", retry_after_crash=True)
    async def install(job: JobContext) -> None:
        reference = await (new_id() if w.wrong else job.step("reference", new_id))
        await job.step("store", store, reference)
        await job.step("register", w.call, reference, reference)

    async with w.after_job(install):
        assert w.calls == await w.rows()


@service
async def workflow_branches_on_its_own_write(w: World):
    async def is_new() -> bool:
        return not await w.rows()

    @w.app.once()
    async def create(session: w.Session) -> None:
        await add(session, "account")

    @w.jobs.task("join", retry_after_crash=True)
    async def join(job: JobContext) -> None:
        if await (is_new() if w.wrong else job.step("is new", is_new)):
            await job.step("create", create)
            await job.step("bonus", w.call, "bonus", job.id)

    async with w.after_job(join):
        assert (await w.rows(), w.calls) == (["account"], ["bonus"])


@service
async def saga_refunds_without_a_key(w: World):
    async def charge(order: str) -> None:
        await w.call("charge", current_job().step_key)

    async def refund(order: str, _: None) -> None:
        await w.call("refund", None if w.wrong else current_job().step_key)

    async def ship(order: str) -> None:
        raise FatalError("out of stock")

    place = w.jobs.saga(Saga("place", str).step("charge", charge).undo(refund).step("ship", ship))
    async with w.after_job(place, "a", state="dead"):
        assert w.calls == ["charge", "refund"]
