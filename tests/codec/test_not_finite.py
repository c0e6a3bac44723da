"""In a loose field of a model, pydantic would write `None` for NaN and infinity."""

from math import inf, nan
from typing import Any

import pytest
from pydantic import BaseModel, Field, JsonValue, RootModel

from acemq import EncodeError, JsonCodec, MemoryJobStore, MsgpackCodec
from acemq.errors import JobRefusedError
from acemq.jobs import Jobs


class Score(float): ...


class Report(BaseModel):
    value: Any = Field(None, serialization_alias="Value")
    details: dict = {}
    hidden: Any = Field(None, exclude=True)


class Open(BaseModel, extra="allow"): ...


class Document(BaseModel):
    content: JsonValue


class Folder(BaseModel):
    reports: list[Report]


@pytest.mark.parametrize(
    "model",
    [
        Report(value=nan),
        Report(details={"limits": [None, -inf]}),
        Report(value={inf}),
        Open(most=inf),
        Document(content={"a": inf}),
        Folder(reports=[Report(value=inf)]),
        RootModel[Any](inf),
        Report(details={1: (Score("nan"),)}),
    ],
)
def test_json_refuses_them(model):
    for payload in (model, [model]):
        with pytest.raises(EncodeError, match="neither NaN nor infinity"):
            JsonCodec().encode(payload)


def test_msgpack_sends_them():
    codec, report = MsgpackCodec(), Report(value=nan, details={"limits": [None, -inf]})
    assert repr(codec.decode(codec.encode(report), Report)) == repr(report)


def test_a_field_that_is_not_sent_may_have_them():
    assert JsonCodec().decode(JsonCodec().encode(Report(hidden=nan)), Report) == Report()


async def test_an_enqueue_is_refused():
    @Jobs(MemoryJobStore()).task("file")
    async def file(report: Report) -> None: ...

    with pytest.raises((EncodeError, JobRefusedError), match="neither NaN nor infinity"):
        await file.enqueue(Report(value=nan))
