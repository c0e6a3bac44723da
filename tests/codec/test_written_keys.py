"""A model reads the keys that it writes, and still reads the bodies of other services as their aliases say."""

import json
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated, Any, Literal

import pydantic
import pytest
from pydantic import (
    AliasChoices,
    AliasGenerator,
    AliasPath,
    BaseModel,
    ConfigDict,
    Field,
    RootModel,
    computed_field,
    model_validator,
)
from pydantic.alias_generators import to_camel

from acemq import AvroCodec, DecodeError, JsonCodec, MsgpackCodec


class Response(BaseModel):
    cents: int = Field(0, serialization_alias="discountCents")


class Request(BaseModel):
    cents: int = Field(0, validation_alias="discountCents")


class Closed(BaseModel, extra="forbid", strict=True):
    cents: int = Field(validation_alias=AliasChoices("in", "IN"), serialization_alias="out")


class Camel(BaseModel, extra="allow"):
    model_config = ConfigDict(alias_generator=AliasGenerator(serialization_alias=to_camel))
    total_cents: int = 0
    last_line: Request | None = None


class Comment(BaseModel):
    author: str = Field("nobody", validation_alias=AliasPath("author", "name"))
    user: str = Field("nobody", validation_alias="userName")
    tag: str = Field("", validation_alias=AliasPath("tags", 0))


class Push(BaseModel):
    id: str = Field("", validation_alias="externalId")
    row: str = Field("", validation_alias="id")


class Derived(BaseModel):
    author: dict[str, str]
    name: str = Field("", validation_alias=AliasPath("author", "name"))
    cents: int = Field(0, serialization_alias="Cents")


class Card(BaseModel):
    kind: Literal["card"] = Field("card", serialization_alias="Kind")
    cents: int = Field(0, serialization_alias="amount")


class Voucher(BaseModel):
    kind: Literal["voucher"] = Field("voucher", serialization_alias="Kind")
    amount: int = 0


type Payment = Annotated[Card | Voucher, Field(discriminator="kind")]


@pydantic.dataclasses.dataclass
class Fee:
    cents: int = Field(0, serialization_alias="feeCents")


class Bill(BaseModel):
    fee: Fee
    later: Later | None = None


class Later(Response): ...


@dataclass
class Basket:
    lines: dict[str, list[Response]]


class ByHand(BaseModel):
    """A program has mended the alias by itself."""

    cents: int = Field(0, serialization_alias="discountCents")

    @model_validator(mode="before")
    @classmethod
    def read_alias(cls, data):
        return {"cents": data.get("discountCents", 0)}


class Computed(BaseModel):
    cents: int = Field(0, validation_alias="amount")
    fee: int = Field(0, serialization_alias="feeCents")

    @computed_field
    def amount(self) -> int:
        return self.cents


ARRIVING = [
    (Computed, Computed(amount=500, fee=3)),
    (Response, Response(cents=500)),
    (Request, Request(discountCents=500)),
    (Closed, Closed(IN=500)),
    (Camel, Camel(total_cents=5, last_line=Request(discountCents=500), more=1)),
    (Comment, Comment(author={"name": "Ada"}, userName="ada", tags=["new"])),
    (Push, Push(externalId="p-1", id="row-7")),
    (Derived, Derived(author={"name": "Ada"}, cents=5)),
    (list[Payment], [Card(cents=5), Voucher(amount=7)]),
    (RootModel[list[Payment]], RootModel[list[Payment]]([Voucher(amount=7), Card(cents=5)])),
    (Bill, Bill(fee=Fee(cents=5), later=Later(cents=7))),
    (tuple[Fee, Response], (Fee(cents=5), Response(cents=7))),
    (Basket, Basket({"cents": [Response(cents=5), Response()]})),
    (ByHand, ByHand(discountCents=500)),
]


@pytest.mark.parametrize("codec", [JsonCodec(), JsonCodec(exclude_unset=True), MsgpackCodec()])
@pytest.mark.parametrize(("kind", "value"), ARRIVING)
def test_a_value_with_a_one_way_alias_arrives(codec, kind, value):
    assert codec.decode(codec.encode(value), kind) == value


def test_the_body_has_only_the_written_key_and_an_unset_field_stays_unset():
    codec = JsonCodec()
    assert json.loads(codec.encode(Response(cents=5))) == {"discountCents": 5}
    assert codec.decode(codec.encode(Request()), Request).model_fields_set == set()


class Either(BaseModel):
    line: Response | dict[str, Any]


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ({"externalId": "p-1", "row": "other"}, Push(externalId="p-1")),
        ({"id": "row-7"}, Push(id="row-7")),
        ({"author": None}, Comment()),
        ({"user": {"id": 7}}, Comment()),
        ({"author": {"name": "Ada"}, "user": "other"}, Comment(author={"name": "Ada"})),
        ({"line": {"discountCents": 5}}, Either(line={"discountCents": 5})),
    ],
)
def test_a_foreign_object_may_use_the_name_of_a_field_for_something_else(body, expected):
    assert JsonCodec().decode(json.dumps(body).encode(), type(expected)) == expected


def test_a_wrong_field_does_not_put_the_other_aliases_back_to_their_defaults():
    with pytest.raises(DecodeError, match="Input should be 'card'"):
        JsonCodec().decode(b'{"Kind": "gift", "amount": 500}', Card)


def test_an_error_names_the_wrong_value_and_no_missing_alias():
    with pytest.raises(DecodeError, match="valid integer"):
        JsonCodec().decode(b'{"out": "many"}', Closed)


@pytest.mark.parametrize("unit", ["timestamp-micros", "timestamp-nanos"])
def test_avro_reads_the_written_keys_also_where_the_schema_makes_the_object(unit):
    class Sale(Response):
        at: datetime = Field(serialization_alias="soldAt")

    fields = [
        {"name": "discountCents", "type": "int"},
        {"name": "soldAt", "type": {"type": "long", "logicalType": unit}},
    ]
    codec = AvroCodec.fixed(json.dumps({"type": "record", "name": "Sale", "fields": fields}))
    sale = Sale(cents=500, at=datetime(2027, 1, 2, tzinfo=UTC))
    assert codec.decode(codec.encode(sale), Sale) == sale
