"""A class that converts its own output again is refused. One that only differs after decoding is sent."""

import itertools
import math
from dataclasses import dataclass, field

import attrs
import pytest
from pydantic import BaseModel, Field, field_validator

from acemq import App, EncodeError, JobRefusedError, MemoryJobStore, MsgpackCodec, Topology, UnreadableResultError
from acemq.codec import Codecs
from acemq.jobs import Jobs
from acemq.jobs.tasks.results import ResultCodec
from acemq.testing import MessageHarness

TICKS = itertools.count()


@dataclass
class Price:
    cents: int

    def __post_init__(self):
        self.cents *= 100


@dataclass
class StampedPrice(Price):
    tick: int = 0

    def __post_init__(self):
        super().__post_init__()
        self.tick = next(TICKS)


@attrs.define
class Converted:
    cents: int = attrs.field(converter=lambda euros: euros * 100)


class Limited(BaseModel):
    """Its second conversion passes, and its third fails."""

    cents: int = Field(le=500)

    @field_validator("cents")
    @classmethod
    def from_euros(cls, euros):
        return euros * 100


@dataclass
class Stamped:
    tick: int = field(default=0)

    def __post_init__(self):
        self.tick = next(TICKS)


class Customer(BaseModel):
    email: str
    password: str = Field("", exclude=True)

    @field_validator("email")
    @classmethod
    def lower(cls, email):
        return email.lower()


class Tags(BaseModel):
    ids: list[int]

    @field_validator("ids")
    @classmethod
    def unique(cls, ids):
        return list(set(ids))  # 7 and 15 have the same slot, so each pass swaps them.


@dataclass
class Rounded:
    weight: float

    def __post_init__(self):
        self.weight = math.nextafter(self.weight, 1)  # A normalization may change the last digit in each pass.


class User(BaseModel):
    role: str = Field("none", validation_alias="role_object")

    @field_validator("role", mode="before")
    @classmethod
    def name_of(cls, role):
        return role["name"]


def shop_for(kind, codec=None):
    app, arrived = App(name="shop", **({"codec": codec} if codec else {})), []

    async def take(value):
        arrived.append(value)

    take.__annotations__ = {"value": kind}
    app.declare(Topology().queue("plain"))
    app.consume("plain", kind)(take)
    ordered = app.ordered("ordered", kind).keyed_by(lambda _: "key")
    ordered.consume()(take)
    task = Jobs(MemoryJobStore(), codec=codec).task("take")(take)
    return app, [ordered.send, lambda value: app.mq.send("plain", value)], task, arrived


@pytest.mark.parametrize("codec", [None, MsgpackCodec()])
@pytest.mark.parametrize("value", [Price(5), StampedPrice(5), Converted(5), Limited(cents=5)])
async def test_a_value_that_would_be_converted_twice_is_refused(value, codec):
    app, sends, task, _ = shop_for(type(value), codec)
    async with MessageHarness(app):
        for send in sends:
            with pytest.raises(EncodeError, match=r"\.cents` would arrive with another value; its class converts it"):
                await send(value)
    with pytest.raises(JobRefusedError, match="convert it before you make the object"):
        task.call(value)


async def test_the_input_of_such_a_class_is_converted_once():
    app, (send, _), task, arrived = shop_for(Price)
    async with MessageHarness(app) as harness:
        await send({"cents": 5})
        await harness.advance(1)
    task.call({"cents": 5})
    assert arrived == [Price(5)]


@pytest.mark.parametrize(
    "value",
    [Stamped(), Customer(email="a").model_copy(update={"email": "Ada"}), Customer(email="a", password="hunter2")],
)
async def test_a_value_that_changes_only_once_or_with_the_time_is_sent(value):
    app, sends, task, arrived = shop_for(type(value))
    async with MessageHarness(app) as harness:
        for send in sends:
            await send(value)
        await harness.advance(1)
    task.call(value)
    assert [type(each) for each in arrived] == [type(value)] * 2


@pytest.mark.parametrize("value", [Tags(ids=[7, 15]), Tags.model_construct(ids=[7, 15, 7]), Rounded(0.5)])
async def test_another_order_or_a_rounding_error_is_no_conversion(value):
    app, sends, task, arrived = shop_for(type(value))
    async with MessageHarness(app) as harness:
        for send in sends:
            await send(value)
        await harness.advance(1)
    task.call(value)
    results = ResultCodec(type(value), Codecs.default())
    arrived.append(results.decode(results.encode(value, "it"), "it"))
    assert [type(each) for each in arrived] == [type(value)] * 3


async def test_a_value_is_refused_if_its_model_cannot_read_a_key_that_it_writes():
    app, sends, task, arrived = shop_for(User)
    admin, results = User(role_object={"name": "admin"}), ResultCodec(User, Codecs.default())
    async with MessageHarness(app) as harness:
        for send in sends:
            with pytest.raises(EncodeError, match=r"`User\.role` would arrive as its default"):
                await send(admin)
            await send(User())
        await harness.advance(1)
    assert arrived == [User()] * 2
    with pytest.raises(JobRefusedError, match="would arrive as its default"):
        task.call(admin)
    encoded = results.encode(admin, "it")
    with pytest.raises(UnreadableResultError, match="would arrive as its default"):
        results.decode(encoded, "it")
