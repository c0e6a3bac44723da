"""Annotations of the user's code, both deferred and as text."""

import sys
from collections.abc import Callable
from datetime import timedelta
from textwrap import dedent
from types import ModuleType

import pytest
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import acemq
from acemq import AceMQ, HandlerTypeError, Message, TaskDefinitionError
from acemq.jobs import JobIdempotency, Jobs
from acemq.stores.sql import DbIdempotencyStore
from tests.support.waiting import until

type Load = Callable[[str], ModuleType]

IMPORTS = """
import dataclasses, typing
import attrs, msgspec
if typing.TYPE_CHECKING:
    from decimal import Decimal
    from acemq import AceMQ, Message, UnitOfWork
"""


@pytest.fixture(params=["from __future__ import annotations", ""], ids=["text", "deferred"])
def load(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Load:
    """Makes a module from source code. It imports `Decimal` and the names of acemq for type checkers only."""

    def load(source: str) -> ModuleType:
        module = ModuleType("shop")
        monkeypatch.setitem(sys.modules, "shop", module)
        exec(compile(request.param + IMPORTS + dedent(source), "shop.py", "exec", dont_inherit=True), vars(module))
        return module

    return load


@pytest.fixture
def jobs() -> Jobs:
    return Jobs(acemq.MemoryJobStore())


@pytest.mark.parametrize("handler", ["handle", "in_thread", "Handler()", "functools.partial(two, 0)", "decorated"])
async def test_a_handler_may_name_classes_that_are_not_imported(
    load: Load, mq: AceMQ, queue: str, handler: str
) -> None:
    shop = load(f"""
        import functools
        seen = []
        async def handle(message: Message[int]) -> None: seen.append(message.payload)
        def in_thread(message: Message[int]) -> None: seen.append(message.payload)
        async def two(rate: Decimal, message: Message[int]) -> None: seen.append(message.payload)
        class Handler:
            async def __call__(self, message: Message[int]) -> None: seen.append(message.payload)
        @functools.wraps(handle)
        async def decorated(*given): await handle(*given)
        handler = {handler}
    """)
    async with mq.consume(queue, int, shop.handler):
        await mq.send(queue, 7)
        await until(lambda: shop.seen == [7])


async def test_so_may_steps_hooks_and_units_of_work(load: Load, mq: AceMQ) -> None:
    shop = load("""
        async def price(amount: Decimal) -> Decimal: ...
        async def start(mq: AceMQ) -> None: ...
        async def book(message: Message[int], work: UnitOfWork) -> None: ...
    """)
    engine = create_async_engine("sqlite+aiosqlite:///never-opened.db")

    assert [step.name for step in mq.pipeline("orders", int).step("price", shop.price).steps] == ["price"]
    assert acemq.App("memory://").on_start(shop.start) is shop.start
    assert mq.once(shop.book, session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine)).__name__ == "book"


async def test_so_may_the_key_of_a_task_and_the_parameters_of_a_recorded_step(load: Load, jobs: Jobs) -> None:
    shop = load("""
        from acemq.jobs import JobContext
        def key(order: Decimal) -> str: return str(order)
        async def double(amount: Decimal) -> tuple[int, int]: return amount, amount
        async def bill(job: JobContext, order: int) -> str: return repr(await job.step("double", double, order))
    """)
    bill = jobs.task(
        name="bill",
        idempotency=JobIdempotency(key=shop.key, retention=timedelta(hours=1)),
        keep_result=timedelta(hours=1),
    )(shop.bill)
    async with jobs, jobs.work("default"):
        assert await (await bill.enqueue(7)).result() == "(7, 7)"


def test_a_task_whose_parameter_is_not_imported_is_refused_with_the_remedy(load: Load, jobs: Jobs) -> None:
    shop = load("async def bill(amount: Decimal) -> None: ...")
    with pytest.raises(TaskDefinitionError, match=r"'Decimal' is not defined; import .* outside of `if TYPE_CHECKING`"):
        jobs.task(name="bill")(shop.bill)


@pytest.mark.parametrize(
    "head",
    [
        "@dataclasses.dataclass\nclass Order:",
        "@attrs.define\nclass Order:",
        "class Order(msgspec.Struct):",
        "class Order(typing.TypedDict):",
        "class Order(typing.NamedTuple):",
    ],
)
async def test_a_payload_class_whose_field_is_not_imported_is_refused_with_the_field(
    load: Load, mq: AceMQ, queue: str, head: str
) -> None:
    shop = load(f"{head}\n    id: int\n    prices: list[Decimal]")
    with pytest.raises(HandlerTypeError, match=r"field 'prices' of Order is of type 'list\[Decimal\]'.* TYPE_CHECKING"):
        await mq.pull(queue, shop.Order)


@pytest.mark.parametrize("takes", [Message[int] | Message[str], Message | None], ids=["two", "optional"])
async def test_a_handler_may_take_a_union(mq: AceMQ, queue: str, takes: object) -> None:
    seen = []

    async def handle(message):
        seen.append(message.payload)

    handle.__annotations__ = {"message": takes}
    async with mq.consume(queue, int, handle):
        await mq.send(queue, 7)
        await until(lambda: seen == [7])


@pytest.mark.ci
async def test_a_handler_that_takes_a_union_of_other_payloads_is_refused(mq: AceMQ, queue: str) -> None:
    async def handle(order): ...

    handle.__annotations__ = {"order": int | None}
    with pytest.raises(HandlerTypeError, match=r"takes int \| None.*, but the payload class is str"):
        mq.consume(queue, str, handle)


async def test_an_error_names_the_classes_of_a_union(mq: AceMQ, queue: str) -> None:
    async def handle(message: Message[bytes | None]) -> None: ...

    with pytest.raises(HandlerTypeError, match=r"takes Message\[bytes \| None\], but the payload class is int \| str"):
        await mq.consume(queue, acemq.one_of(int, str), handle)


async def test_a_return_annotation_may_be_an_alias_or_a_type_parameter(load: Load, jobs: Jobs, mq: AceMQ) -> None:
    shop = load("""
        from collections.abc import Awaitable
        from acemq import Ack
        from acemq.jobs import JobContext
        type Outcome = tuple[int, int] | Ack
        type Later = Awaitable[int]
        async def same[T](value: T) -> T: return value
        async def bill(job: JobContext, order: int) -> Outcome: return order, await job.step("same", same, order)
        def price(order: int) -> Later: return same(order)
    """)
    assert len(mq.pipeline("orders", int).step("price", shop.price).steps) == 1
    bill = jobs.task(name="bill", keep_result=timedelta(hours=1))(shop.bill)
    async with jobs, jobs.work("default"):
        assert await (await bill.enqueue(7)).result() == (7, 7)


@pytest.mark.parametrize(
    "takes", ["Price", "Inject[Rates]", 'Inject["Rates"]', "Marked[Decimal]", "Swapped[int, Rates]"]
)
async def test_an_alias_may_mark_a_dependency(load: Load, mq: AceMQ, queue: str, takes: str) -> None:
    shop = load(f"""
        from typing import Annotated
        from acemq import Depends
        seen = []
        class Rates: ...
        type Price = Annotated[Decimal, Depends(Rates)]
        type Inject[T] = Annotated[T, Depends()]
        type Marked[T] = Annotated[T, Depends(Rates)]
        class Pair[A, B](Rates): ...
        type Swapped[A, B] = Annotated[Pair[B, A], Depends()]
        async def handle(order: int, rates: {takes}) -> None: seen.append(isinstance(rates, Rates))
    """)
    async with mq.consume(queue, int, shop.handle):
        await mq.send(queue, 7)
        await until(lambda: shop.seen == [True])


@pytest.mark.parametrize("takes", ["typing.Annotated[int, Depends(later)]", "Later"])
async def test_a_dependency_that_is_defined_later_is_refused_with_the_remedy(
    load: Load, mq: AceMQ, queue: str, takes: str
) -> None:
    shop = load(f"""
        from acemq import Depends
        type Later = typing.Annotated[int, Depends(later)]
        async def handle(order: int, rate: {takes}) -> None: ...
    """)
    with pytest.raises(HandlerTypeError, match=r"names 'later', which its module lacks .* define or import it above"):
        mq.consume(queue, int, shop.handle)


async def test_an_alias_of_a_class_that_is_not_imported_is_refused_with_the_remedy(
    load: Load, mq: AceMQ, jobs: Jobs, queue: str
) -> None:
    shop = load("""
        type Prices = list[Decimal]
        async def takes(prices: Prices) -> None: ...
        async def gives() -> Prices: ...
    """)
    with pytest.raises(HandlerTypeError, match=r"Prices names .*'Decimal'.* outside of `if TYPE_CHECKING`"):
        await mq.pull(queue, shop.Prices)
    for function in (shop.takes, shop.gives):
        with pytest.raises(TaskDefinitionError, match=r"'Decimal' is not defined; import"):
            jobs.task(name="bill", keep_result=timedelta(hours=1))(function)


async def test_the_annotations_of_a_task_may_be_aliases(load: Load, jobs: Jobs) -> None:
    shop = load("""
        from collections.abc import Awaitable
        from acemq import Ack
        from acemq.jobs import JobContext
        type Context = JobContext
        type Pair[T] = tuple[T, T]
        type Outcome[T] = T | Ack
        type Later[T] = Awaitable[T]
        async def swapped(pair): return pair[::-1]
        def swap(pair: Pair[int]) -> Later[Pair[int]]: return swapped(pair)
        async def bill(job: Context, pair: Pair[int]) -> Outcome[Pair[int]]: return await job.step("swap", swap, pair)
        async def late(order: int, job: Context | None) -> None: ...
    """)
    with pytest.raises(TaskDefinitionError, match="the JobContext must be the first parameter"):
        jobs.task(name="late")(shop.late)
    bill = jobs.task(name="bill", keep_result=timedelta(hours=1))(shop.bill)
    async with jobs, jobs.work("default"):
        assert await (await bill.enqueue((1, 2))).result() == (2, 1)


async def test_a_handler_may_be_a_proxy_without_a_signature(mq: AceMQ, queue: str) -> None:
    seen = []

    class Proxy:
        __signature__ = object()

        async def __call__(self, message):
            seen.append(message.payload)

    async with mq.consume(queue, int, Proxy()):
        await mq.send(queue, 7)
        await until(lambda: seen == [7])
