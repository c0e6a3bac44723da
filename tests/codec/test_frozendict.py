"""The values of a `frozendict` are written, read and checked as those of a `dict` are."""

from decimal import Decimal
from typing import Any

import attrs
import pydantic
import pytest

from acemq import EncodeError, JobRefusedError, JsonCodec, MemoryJobStore, MsgpackCodec
from acemq.jobs import Jobs
from tests.codec.avro_schemas import fixed, record


@attrs.define
class Account:
    name: str = attrs.field(converter=str.lower)
    _cents: int = 0


class Patch(pydantic.BaseModel):
    name: str = ""


@pytest.mark.parametrize(
    "codec", [JsonCodec(), MsgpackCodec(), fixed({"type": "map", "values": record(name="string", _cents="long")})]
)
def test_an_attrs_object_keeps_its_private_fields(codec: Any) -> None:
    accounts = frozendict({"a": Account("ada", 500)})
    assert codec.decode(codec.encode(accounts), dict[str, Account]) == accounts


def test_avro_writes_it_as_a_map_and_as_a_record() -> None:
    codec = fixed(record(counts=["null", {"type": "map", "values": "long"}]))
    sent = frozendict({"counts": frozendict({"a": 1})})
    assert codec.decode(codec.encode(sent), dict) == sent


def test_the_converters_of_attrs_run() -> None:
    read = JsonCodec().decode(b'{"a": {"name": "ADA"}}', frozendict[str, Account])
    assert (type(read), read["a"].name) == (frozendict, "ada")


def test_the_unset_fields_of_a_model_stay_unset() -> None:
    codec = JsonCodec()
    assert codec.decode(codec.encode(frozendict({"a": Patch()})), frozendict[str, Patch])["a"].model_fields_set == set()


def test_nan_is_refused_beside_a_huge_number() -> None:
    with pytest.raises(EncodeError, match="neither NaN nor infinity"):
        JsonCodec().encode(frozendict({"a": float("nan"), "b": 2**80}))


async def test_a_value_that_would_arrive_as_text_is_refused() -> None:
    jobs = Jobs(MemoryJobStore())

    @jobs.task("bill")
    async def bill(prices: frozendict[str, Any]) -> None: ...

    async with jobs:
        await bill.enqueue(frozendict({"tea": 2}))
        with pytest.raises(JobRefusedError, match="Decimal"):
            await bill.enqueue(frozendict({"tea": Decimal(2)}))
