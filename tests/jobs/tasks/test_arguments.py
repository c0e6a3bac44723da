"""An argument arrives with the data that its annotation asks for, or the call is refused."""

from dataclasses import dataclass
from datetime import date
from typing import Any, TypedDict
from uuid import UUID

import attrs
import msgspec
import pydantic
import pytest

from acemq import JobRefusedError, MemoryJobStore
from acemq.codec import changes
from acemq.jobs import Jobs


@dataclass
class User:
    name: str


@dataclass
class Admin(User):
    rights: str


class Named(TypedDict):
    name: str


class Event(msgspec.Struct, tag=True, rename="camel", omit_defaults=True):
    user_name: str
    tries: int = 0


@attrs.define
class Label:
    text: str = attrs.field(converter=lambda text: text + "!" if isinstance(text, str) else text)


class File(pydantic.BaseModel):
    content: bytes = pydantic.Field(alias="data")


class SignedFile(File):
    signature: str


class Tree(pydantic.BaseModel):
    children: list[Tree] = []
    parent: Any = pydantic.Field(None, exclude=True)

    def model_post_init(self, _):
        for child in self.children:
            child.parent = self


@dataclass(eq=False)
class Entity:
    name: str

    def __eq__(self, other):
        return self.name == other.name

    __hash__ = None


class SpecialEntity(Entity): ...


class Created(pydantic.BaseModel):
    id: str


class Deleted(pydantic.BaseModel):
    id: str


class Change(pydantic.BaseModel):
    what: Created | Deleted


class Page[T](pydantic.BaseModel):
    items: list[T]


def call(annotation, value):
    def take(value): ...

    take.__annotations__ = {"value": annotation}
    return Jobs(MemoryJobStore()).task("take")(take).call(value)


@pytest.mark.parametrize(
    ("annotation", "value", "text"),
    [
        (str, b"hunter2", "`value` is bytes, and would arrive as base64"),
        (Any, b"hunter2", "`value` is bytes"),
        (bytes, "hunter22", "`value` is text"),
        (list[User], (User("a"), User(b"hunter2")), r"`value\[…\].name` is bytes"),
        (dict[str, int], {b"hunter2": 1}, "is bytes"),
        (dict[str, str], {1: b"hunter2"}, "is bytes"),
        (set[str], {b"hunter2"}, "is bytes"),
        (Event, Event(b"hunter2"), "`value.userName` is bytes"),
        (Label, Label(b"hunter2"), "`value.text` is bytes"),
        (User, Admin("hunter2", "all"), "`value` is of class Admin, and would arrive as User"),
        (dict[str, list[User]], {"a": [User("a"), Admin("hunter2", "all")]}, r"`value\[…\]\[…\]` is of class Admin"),
        (File, SignedFile(data=b"", signature="hunter2"), "would arrive as File"),
        (Entity, SpecialEntity("hunter2"), "would arrive as Entity"),
        (Change, Change(what=Deleted(id="hunter2")), "`value.what` is of class Deleted, and would arrive as Created"),
    ],
)
def test_an_argument_that_would_be_garbled_is_refused_without_its_value(annotation, value, text):
    with pytest.raises(JobRefusedError, match=text) as refused:
        call(annotation, value)
    assert "hunter2" not in str(refused.value)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Any, (User("a"), date(2027, 1, 1), {"1": {2}}, Event("a"))),
        (str, UUID(int=1)),
        (date, "2027-01-01"),
        (list[bytes], (b"\xff", bytearray(b"a"))),
        (dict[int, str], {"1": "a"}),
        (User, {"name": "a"}),
        (Event, {"type": "Event", "userName": "a", "tries": 0}),
        (File, {"data": "text"}),
        (Label, {"text": "a"}),
        (Tree, Tree(children=[Tree()])),
        (User, Entity("a")),
        (Any, Admin("a", "all")),
        (Page, Page[int](items=[1])),
        (Page[int], Page(items=[1])),
    ],
)
def test_another_form_of_the_same_data_is_accepted(annotation, value):
    assert call(annotation, value).task == "take"


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Event, {"userName": "a", "source": b"web"}),
        (Named, {"name": "a", "rights": "all"}),
    ],
)
def test_an_argument_may_have_more_fields_than_its_annotation(annotation, value):
    assert call(annotation, value).task == "take"


@pytest.mark.parametrize("row", [(1, "a"), {"at": (1, 2), "on": [(None,)]}])
def test_tuples_among_plain_data_are_not_searched_one_by_one(row, monkeypatch):
    searched, real = [], changes._inner_parts
    call(list, [row])
    monkeypatch.setattr(changes, "_inner_parts", lambda part: searched.append(part) or real(part))
    call(list, [row] * 100)
    assert searched == []


@pytest.mark.parametrize(
    ("annotation", "good", "bad"),
    [(list, (1, "a"), (1, b"a")), (list[list[Entity]], (Entity("a"),), (SpecialEntity("a"),))],
)
def test_a_garbled_item_is_refused_behind_tuples_that_arrive_as_lists(annotation, good, bad):
    call(annotation, [good])
    with pytest.raises(JobRefusedError):
        call(annotation, [good, good, bad])
