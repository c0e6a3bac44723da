"""A function under `once` returns a row whose values the database sets in the `UPDATE`."""

import pytest
from sqlalchemy import Column, Computed, Integer, delete, event, insert, literal_column, select
from sqlalchemy.orm import Session
from sqlmodel import Field, SQLModel

from acemq import Depends, UnitOfWork
from acemq.jobs import JobContext
from tests.jobs.databases import sync_engine
from tests.stores.shop import on_all, running
from tests.stores.shop import shop as shop
from tests.support.waiting import LIMIT


class Ticket(SQLModel, table=True):
    id: int = Field(primary_key=True)
    seats: int = 1
    revision: int = Field(default=0, sa_column_kwargs={"onupdate": literal_column("revision + 1")})


class Poster(SQLModel, table=True):
    id: int = Field(primary_key=True)
    width: int = 1
    area: int | None = Field(
        default=None, exclude=True, sa_column=Column(Integer, Computed("width * width", persisted=True))
    )


@pytest.fixture
async def queries(shop):
    """Store rows with the ids 1 to 3, and return a list that gets each query of them."""
    async with shop.engine.begin() as connection:
        for model in (Ticket, Poster):
            await connection.run_sync(model.__table__.create)
            await connection.execute(insert(model), [{"id": number} for number in (1, 2, 3)])
    made = []

    @event.listens_for(shop.engine.sync_engine, "before_cursor_execute")
    def note(connection, cursor, statement, *_):
        if statement.startswith(("SELECT ticket.", "SELECT poster.")):
            made.append(statement)

    return made


async def add_seat(number: int, unit: UnitOfWork = Depends()) -> Ticket:
    ticket = await unit.session.get_one(Ticket, number)
    ticket.seats += 1
    return ticket


async def passed_on(shop, function, payload, *numbers):
    """Return what the next step gets from a function under `once`, and the reason of a dead letter."""
    app, seen = shop.app(), []

    async def then(result: payload) -> None:
        seen.append(result)

    pipeline = app.pipeline("sales", int).step("change", app.once()(function)).step("then", then)
    async with running(app, app.outbox()) as h:
        for number in numbers:
            await pipeline.send(number)
            await h.run_until_idle()
        letter = await app.mq.pull("sales.change.dlq", int)
    return seen, letter and letter.failure


@on_all
async def test_the_next_step_gets_the_stored_values(shop, queries):
    ((ticket,), failure) = await passed_on(shop, add_seat, Ticket, 2)
    assert (ticket.model_dump(), failure) == ({"id": 2, "seats": 2, "revision": 1}, None)


async def test_a_plain_step_passes_on_the_stored_values_of_the_rows_that_it_returns(shop, queries):
    engine = sync_engine(shop.url)

    def get_session():
        with Session(engine) as session, session.begin():
            yield session

    def change(number: int, session: Session = Depends(get_session)) -> dict[str, list[Ticket]]:
        tickets = session.scalars(select(Ticket)).all()
        for each in tickets:
            each.seats = number
        return {"first": tickets[:2]}

    ((result,), _) = await passed_on(shop, change, dict[str, list[Ticket]], 5)
    engine.dispose()
    assert [(each.seats, each.revision) for each in result["first"]] == [(5, 1), (5, 1)]


async def test_excluded_values_and_rows_of_no_session_are_not_loaded(shop, queries):
    async def widen(width: int, unit: UnitOfWork) -> list[Poster]:
        posters = (await unit.session.scalars(select(Poster))).all()
        for each in posters:
            each.width = width
        unit.session.info["not returned"] = await add_seat(1, unit)
        return [*posters, Poster.model_construct(id=0, width=width)]

    ((posters,), _) = await passed_on(shop, widen, list[Poster], 4)
    assert ([each.width for each in posters], len(queries)) == ([4] * 4, 2)


async def test_a_deleted_row_without_a_value_is_refused_at_once(shop, queries):
    async def cancel(number: int, unit: UnitOfWork) -> Ticket:
        ticket = await add_seat(number, unit)
        await unit.session.execute(delete(Ticket), execution_options={"synchronize_session": False})
        return ticket

    seen, failure = await passed_on(shop, cancel, Ticket, 1)
    assert (seen, failure.how) == ([], "fatal")
    assert "has no value for revision" in failure.text


async def test_the_result_of_the_last_step_is_not_loaded(shop, queries):
    app = shop.app()
    pipeline = app.pipeline("sales", int).step("change", app.once()(add_seat))
    async with running(app, app.outbox()) as h:
        await pipeline.send(1)
        await h.run_until_idle()
    assert len(queries) == 1


async def test_a_workflow_and_a_task_load_only_the_results_that_they_store(shop, queries):
    app = shop.app(url="memory://")
    jobs, change = app.jobs(), app.once()(add_seat)

    @jobs.task("workflow", keep_result=60)
    async def workflow(job: JobContext) -> int:
        return (await job.step("change", change, 1)).revision

    kept, dropped = jobs.task("kept", keep_result=60)(change), jobs.task("dropped")(change)
    await app.create_tables()
    async with jobs, jobs.work("default", poll=0.05):
        assert await (await workflow.enqueue()).result(LIMIT) == 1
        assert (await (await kept.enqueue(1)).result(LIMIT)).revision == 2
        queries.clear()
        assert (await (await dropped.enqueue(1)).wait(LIMIT)).state == "succeeded"
    assert len(queries) == 1
