"""For drawn dataclasses, structs and models, each value arrives equal, or is refused or warned of at the call."""

import asyncio
import dataclasses
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Annotated, Any
from uuid import UUID

import msgspec
import pydantic
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from acemq import (
    DecodeError,
    EncodeError,
    JobRefusedError,
    JsonCodec,
    MemoryJobStore,
    MemoryOutboxStore,
    MsgpackCodec,
    Topology,
    connect,
)
from acemq.jobs import Jobs
from acemq.testing import JobsHarness

INTEGERS, TEXTS = st.integers(-3, 3), st.text('a"\\: \t\0é', max_size=4)
SCALARS = [
    (int, INTEGERS),
    (str, TEXTS),
    (float, st.floats(allow_nan=False)),
    (bytes, st.binary(max_size=3)),
    (Decimal, st.decimals(-9, 9, places=2)),
    (UUID, st.uuids()),
    (datetime, st.datetimes(timezones=st.just(UTC))),
    (frozenset[int], st.frozensets(INTEGERS)),
    (Any, INTEGERS | st.dates() | st.tuples(INTEGERS) | st.dictionaries(INTEGERS, TEXTS)),
]
UNCHECKED = [(int, st.none() | TEXTS), (str, st.uuids()), (list[int], st.tuples(INTEGERS))]
"""Values that only a class without validation takes."""
OF_MODELS = [(date | str, st.dates() | TEXTS), (Annotated[int, pydantic.AfterValidator(lambda n: n * 100)], INTEGERS)]
FIELD_OPTIONS = [None, None, None, "alias", "serialization_alias", "validation_alias", "exclude"]


@st.composite
def fields(draw, family, depth):
    """Draw an annotation and a value for it."""
    if depth and draw(st.booleans()):
        # pydantic cannot contain structs.
        kind, value = draw(records(["model"] if family == "model" else FAMILIES, depth - 1))
    else:
        kind, values = draw(st.sampled_from(SCALARS + (OF_MODELS if family == "model" else UNCHECKED)))
        value = draw(values)
    forms = [(kind, value), (kind | None, None), (list[kind], [value, value]), (dict[str, kind], {"k": value})]
    return draw(st.sampled_from(forms))


FAMILIES = ["dataclass", "struct", "model"]


@st.composite
def records(draw, families=FAMILIES, depth=2):
    """Draw a class and an object of it or of a subclass."""
    family = draw(st.sampled_from(families))
    drawn = {f"field_{n}": draw(fields(family, depth)) for n in range(draw(st.integers(1, 3)))}
    annotations = [(name, kind) for name, (kind, _) in drawn.items()]
    values = {name: value for name, (_, value) in drawn.items()}
    if family == "dataclass":
        kind = dataclasses.make_dataclass("Record", annotations)
    elif family == "struct":
        options = {"rename": draw(st.sampled_from([None, "camel"])), "array_like": draw(st.booleans())}
        kind = msgspec.defstruct("Record", annotations, **options)
    else:
        kind, values = draw(models(drawn))
    maker = type(kind)("Special", (kind,), {"__module__": __name__}) if draw(st.integers(0, 19)) == 7 else kind
    return kind, maker(**values)


@st.composite
def models(draw, drawn):
    """Draw a model with these fields, and arguments for it that may leave some unset."""
    definitions, values = {}, {}
    for name, (kind, value) in drawn.items():
        option = draw(st.sampled_from(FIELD_OPTIONS))
        options = {option: True if option == "exclude" else name.upper()} if option else {}
        default = draw(st.sampled_from([{}, {"default": value}, {"default_factory": lambda made=value: made}]))
        definitions[name] = (kind, pydantic.Field(**default, **options))
        if not default or draw(st.booleans()):
            values[name.upper() if option in ("alias", "validation_alias") else name] = value
    config = {"extra": draw(st.sampled_from(["ignore", "forbid", "allow"]))}
    return pydantic.create_model("Record", __config__=config, **definitions), values


async def by_publisher(kind, value, codec, *, has_outbox=False):
    async with connect("memory://", codec=codec) as mq:
        await mq.declare(Topology().queue("q"))
        publisher = mq.publisher("", "q", kind)
        if has_outbox:
            outbox = mq.outbox(MemoryOutboxStore())
            await outbox.bind(None).send(publisher, value)
            await outbox.sweep()
        else:
            await publisher.publish(value)
        return (await mq.pull("q", kind)).payload


async def by_outbox(kind, value, codec):
    return await by_publisher(kind, value, codec, has_outbox=True)


async def by_job(kind, value, codec):
    jobs, seen = Jobs(MemoryJobStore(), codec=codec), []

    async def take(value):
        seen.append(value)

    take.__annotations__ = {"value": kind}
    task = jobs.task("take")(take)
    async with JobsHarness(jobs) as harness:
        await harness.run(await task.enqueue(value))
    return seen[0]


CODECS = [kind(exclude_unset=excludes) for kind in (JsonCodec, MsgpackCodec) for excludes in (False, True)]


@pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")
@pytest.mark.parametrize("count", [30, pytest.param(500, marks=pytest.mark.full)])
def test_a_value_arrives_equal_or_the_call_says_so(count, caplog):
    @settings(
        max_examples=count, deadline=None, derandomize=True, database=None, suppress_health_check=list(HealthCheck)
    )
    @given(records(), st.sampled_from([by_publisher, by_outbox, by_job]), st.sampled_from(CODECS))
    def check(record, send, codec):
        kind, value = record
        caplog.clear()
        try:
            arrived = asyncio.run(send(kind, value, codec))
        except EncodeError, JobRefusedError:
            return
        except DecodeError:
            assert "cannot be read" in caplog.text
            return
        assert (arrived == value) != ("does not arrive as it was sent" in caplog.text)
        if arrived == value and isinstance(value, pydantic.BaseModel):
            assert arrived.model_fields_set <= value.model_fields_set or "arrive as set" in caplog.text

    check()
