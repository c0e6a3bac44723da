"""Drawn models go through a queue, a task and a step. No handler gets a value that the reference does not name."""

import random
from contextlib import suppress
from datetime import date
from decimal import Decimal
from typing import Annotated, Any
from uuid import UUID

import pytest
from pydantic import AfterValidator, AliasChoices, AliasPath, BaseModel, Field, create_model

from acemq import App, EncodeError, JobRefusedError, JsonCodec, MemoryJobStore, MsgpackCodec, RetryPolicy
from acemq.jobs import JobContext, Jobs
from acemq.testing import JobsHarness, MessageHarness
from tests.support.tiers import full_after

MODELS_PER_SEED = 10
DAY, ID = date(2027, 1, 2), UUID(int=7)


class Drawing:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.converts = False
        """Whether a field converts its own output again."""
        self.has_text = False
        """Whether a loose field has a number, bytes or a key that JSON writes as text."""

    def loose(self, depth=2):
        form = self.random.choice(["plain", "plain", "typed", *["list", "dict", "keys"] * bool(depth)])
        self.has_text |= form in ("typed", "keys")
        match form:
            case "plain":
                return self.random.choice([None, True, 7, 2.5, "9.90", "YWJj", DAY, ID])
            case "typed":
                return self.random.choice([Decimal("9.90"), Decimal(800), b"abcd"])
            case "list":
                return [self.loose(depth - 1) for _ in range(self.random.randint(0, 3))]
            case _:
                keys = ("a", "1") if form == "dict" else self.random.choice([(1, 2), (DAY,), (ID,)])
                return {key: self.loose(depth - 1) for key in keys}

    def field(self, depth):
        """Return an annotation, and the input for it."""
        match self.random.choice([*["int", "decimal", "lower", "loose"] * 2, "converts", *["model"] * 3 * depth]):
            case "int":
                return int, self.random.randint(1, 999)
            case "decimal":
                return Decimal, Decimal(self.random.randint(1, 999)) / 100
            case "lower":
                return Annotated[str, AfterValidator(str.lower)], "Ada"
            case "converts":
                self.converts = True
                return Annotated[int, AfterValidator(lambda euros: euros * 100)], 5
            case "loose":
                return dict[str, Any], {"value": self.loose()}
            case _:
                inner = self.model(depth - 1)
                kind = type(inner)
                return self.random.choice(
                    [(kind | None, inner), (list[kind], [inner]), (dict[str, kind], {"a": inner})]
                )

    def model(self, depth=2):
        fields, inputs = {}, {}
        for name in "abc"[: self.random.randint(1, 3)]:
            read, written = f"{name}In", f"{name}Out"
            aliases = self.random.choice(
                [
                    {},
                    {"alias": read},
                    {"serialization_alias": written},
                    {"validation_alias": read},
                    {"validation_alias": AliasPath(read, "inner"), "serialization_alias": written},
                    {"validation_alias": AliasChoices(read, name), "serialization_alias": written},
                ]
            )
            annotation, inputs[name] = self.field(depth)
            fields[name] = annotation, Field(self.random.choice([None, ...]), **aliases)
        config = {"extra": self.random.choice(["ignore", "forbid", "allow"])}
        return create_model("Drawn", __config__=config, **fields).model_validate(inputs, by_name=True, by_alias=False)


def as_promised(value):
    """Return plain data, in which a time or a UUID that is no key has its JSON form."""
    match value:
        case BaseModel():
            return type(value), as_promised(dict(value))
        case dict():
            return {key: as_promised(each) for key, each in value.items()}
        case list():
            return [*map(as_promised, value)]
        case _:
            return (str, str(value)) if isinstance(value, date | UUID) else (type(value), value)


async def arrivals_of(value, codec):
    """Return what has arrived by a queue, a task and a step, and whether the step's job is kept as unreadable."""
    kind, arrived = type(value), {}
    app, jobs = App(name="shop", codec=codec), Jobs(MemoryJobStore(), codec=codec, retry=RetryPolicy.none())
    queue = app.ordered("orders", kind).partitions(1).keyed_by(lambda _: "key")

    def taking(way):
        async def take(given: kind) -> None:
            arrived[way] = given

        return take

    async def give() -> kind:
        return value

    @jobs.task("flow")
    async def flow(job: JobContext) -> None:
        arrived["step"] = await job.step("give", give)

    queue.consume()(taking("queue"))
    task = jobs.task("take")(taking("task"))
    async with MessageHarness(app) as harness:
        with suppress(EncodeError):
            await queue.send(value)
        await harness.advance(1)
    async with JobsHarness(jobs) as harness:
        with suppress(JobRefusedError):
            await task.enqueue(value)
        await flow.enqueue()
        await harness.advance(2 * 3600)
        return arrived, [each.reason for each in await harness.dead()]


@pytest.mark.parametrize("seed", full_after(4, range(40)))
async def test_a_value_arrives_as_promised_or_reaches_no_handler(seed):
    for number in range(seed * MODELS_PER_SEED, (seed + 1) * MODELS_PER_SEED):
        drawing = Drawing(number)
        value = drawing.model()
        arrived, deaths = await arrivals_of(value, MsgpackCodec() if number % 2 else JsonCodec())
        ways = [] if drawing.converts else ["step"] if drawing.has_text else ["queue", "task", "step"]
        assert {way: as_promised(each) for way, each in arrived.items()} == dict.fromkeys(ways, as_promised(value)), (
            number
        )
        assert deaths == ["unreadable"] * drawing.converts, number
