"""Models of pydantic arrive as they were sent: unset fields, unions, special types and rows of SQLModel."""

import json
from collections import deque
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, Literal, TypedDict
from uuid import UUID, uuid4

import msgspec
import pytest
import sqlmodel
from pydantic import (
    AwareDatetime,
    BaseModel,
    Discriminator,
    Field,
    HttpUrl,
    Json,
    RootModel,
    SecretStr,
    Tag,
    computed_field,
    field_validator,
    model_validator,
)
from sqlalchemy import create_engine, orm

from acemq import (
    Codecs,
    DecodeError,
    EncodeError,
    HandlerTypeError,
    JsonCodec,
    MemoryJobStore,
    MsgpackCodec,
    TaskDefinitionError,
    Topology,
    body_fingerprint,
    connect,
    one_of,
)
from acemq.codec import Reader
from acemq.jobs import JobContext, Jobs
from acemq.testing import JobsHarness

JSON = JsonCodec()
each_codec = pytest.mark.parametrize("codec", [JSON, MsgpackCodec()], ids=["JSON", "MessagePack"])


def arrived(value, into, codec=JSON):
    return Reader(Codecs(codec), into).read(codec.encode(value), codec.content_type)


async def through_a_job(value, annotation):
    """Return the value as an argument, as the result of a step and as a kept result."""
    jobs, seen = Jobs(MemoryJobStore()), []

    async def step():
        return value

    async def run(job, given):
        seen.extend([given, await job.step("step", step)])
        return given

    step.__annotations__ = {"return": annotation}
    run.__annotations__ = {"job": JobContext, "given": annotation, "return": annotation}
    task = jobs.task("t", keep_result=timedelta(hours=1))(run)
    async with JobsHarness(jobs) as harness:
        await harness.run(handle := await task.enqueue(value))
        return [*seen, await handle.result()]


# Unset fields


class Patch(BaseModel):
    name: str | None = None
    email: str | None = Field(None, alias="mail")
    tags: list[str] = []
    request: UUID = Field(default_factory=uuid4)


class Update(BaseModel):
    id: int
    changes: list[Patch] = []
    by_user: dict[UUID, Patch | None] = {}


@dataclass
class Wrapped:
    patch: Patch


class Renamed(msgspec.Struct, rename="camel"):
    the_patch: Patch


class Typed(TypedDict):
    patch: Patch


PATCH = Patch(name='": \t')


@pytest.mark.parametrize(
    ("into", "value", "patch_in"),
    [
        (Patch, PATCH, lambda read: read),
        (one_of(Patch, None), PATCH, lambda read: read),
        (tuple[Patch, ...], (Patch(mail=None), PATCH), lambda read: read[1]),
        (Update, Update(id=1, changes=[Patch(), PATCH]), lambda read: read.changes[1]),
        (Update, Update(id=1, by_user={UUID(int=1): None, UUID(int=2): PATCH}), lambda read: read.by_user[UUID(int=2)]),
        (Wrapped, Wrapped(PATCH), lambda read: read.patch),
        (Renamed, Renamed(PATCH), lambda read: read.the_patch),
        (Typed, {"patch": PATCH}, lambda read: read["patch"]),
        (RootModel[list[Patch]], RootModel[list[Patch]]([PATCH]), lambda read: read.root[0]),
    ],
)
def test_unset_fields_arrive_unset_and_with_their_values(into, value, patch_in):
    read = arrived(value, into)
    assert read == value
    assert patch_in(read).model_fields_set == {"name"}


def test_an_explicit_none_stays_set_and_a_changed_default_keeps_its_value():
    patch = Patch(mail=None)
    patch.tags.append("a")
    assert arrived(patch, Patch).model_dump(exclude_unset=True) == {"email": None}
    assert arrived(patch, Patch).tags == ["a"]


def test_other_readers_get_all_fields_and_other_writers_set_all_that_they_write():
    update = Update(id=1, changes=[PATCH])
    everything = update.model_dump(mode="json", by_alias=True)
    assert json.loads(JSON.encode(update)) == arrived(update, dict) == everything
    for separator in (":", ": ", ":\t", " : "):
        body = json.dumps(everything, separators=(",", separator), indent="\t").encode()
        assert JSON.decode(body, Update).changes[0].model_fields_set == set(Patch.model_fields)


def test_a_model_that_refuses_its_own_default_arrives_and_a_wrong_value_does_not():
    class Picky(BaseModel):
        name: str = None
        email: str | None = None
        age: int = 0

        @field_validator("email")
        @classmethod
        def lower(cls, email):
            return email.lower()

    assert arrived(Picky(age=3), Picky).model_dump(exclude_unset=True) == {"age": 3}
    with pytest.raises(DecodeError, match="age"):
        JSON.decode(JSON.encode(Picky(age=3)).replace(b"3", b"[]"), Picky)


async def test_unset_fields_stay_unset_in_a_job():
    assert [each.model_fields_set for each in await through_a_job(PATCH, Patch)] == [{"name"}] * 3


async def test_a_message_keeps_unset_fields_and_has_the_fingerprint_that_released_versions_gave_it():
    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", [PATCH, PATCH.model_dump(mode="json", by_alias=True)])
        marked, plain = await mq.pull_many("q", Patch, most=2)
        assert (len(marked.payload.model_fields_set), len(plain.payload.model_fields_set)) == (1, 4)
        assert body_fingerprint(marked) == body_fingerprint(plain)


def test_a_format_without_marks_warns_once_of_a_partial_update(caplog):
    class Partial(BaseModel):
        id: int
        name: str | None = None

    MsgpackCodec().encode([Mail(to="1"), Partial(id=1, name="a")])
    MsgpackCodec(exclude_unset=True).encode(Partial(id=1))
    assert not caplog.messages
    MsgpackCodec().encode([Partial(id=1), Partial(id=2)])
    assert [each.partition(".")[0] for each in caplog.messages] == ["the unset fields of Partial arrive as set: name"]


@pytest.mark.parametrize("kind", [JsonCodec, MsgpackCodec])
def test_a_codec_can_leave_out_the_unset_fields_that_their_class_restores(kind):
    codec = kind(exclude_unset=True)
    patch = Patch(mail=None)
    patch.tags.append("a")
    written = {"mail": None, "tags": ["a"], "request": str(patch.request)}
    assert arrived(Update(id=1, changes=[patch]), dict, codec) == {"id": 1, "changes": [written]}
    assert arrived(SMS, dict, codec) == {"kind": "sms", "to": "1"}


class Watched(BaseModel):
    kind: Literal["watched"] = "watched"
    name: str
    email: str | None = Field(None, alias="mail")
    share: float = 0
    since: date = date(2027, 1, 2)
    tags: list[str] = Field(default_factory=list)
    _seen: set[str]

    @model_validator(mode="after")
    def note_given_fields(self):
        self._seen = self.model_fields_set - {"kind"}
        return self


class Other(BaseModel):
    kind: Literal["other"] = "other"
    name: str


class Tree(BaseModel):
    items: deque[Annotated[Other | Watched, Field(discriminator="kind")]] = Field(default_factory=deque)
    parent: Tree | None = None


@dataclass
class Box[T]:
    items: list[T]


WATCHED = Watched(name="a")


@pytest.mark.parametrize(
    ("into", "value"),
    [
        (Watched, WATCHED),
        (Other | Watched | None, WATCHED),
        (Tree, Tree(parent=Tree(items=[WATCHED]))),
        (Box[Watched], Box([WATCHED])),
        (tuple[msgspec.Raw, dict[str, Watched]], (msgspec.Raw(b"[ 1.10 ]"), {"a\0": WATCHED})),
        (RootModel[list[Watched]], RootModel[list[Watched]]([WATCHED])),
    ],
)
def test_a_validator_sees_only_the_fields_that_were_given(into, value):
    assert arrived(value, into) == value


def test_unset_fields_stay_unset_in_a_set():
    class Label(BaseModel, frozen=True):
        colour: str = "red"

    labels = RootModel[set[Label]]({Label(), Label(colour="blue")})
    read = arrived(labels, type(labels)).root
    assert {each.colour: each.model_fields_set for each in read} == {"red": set(), "blue": {"colour"}}


def test_a_receiver_with_another_default_gets_the_written_value_as_unset():
    class Receiver(BaseModel):
        part: float = Field(1, validation_alias="share")

    read = arrived(WATCHED, Receiver)
    assert (read.part, read.model_fields_set) == (0, set())


def test_an_unset_field_still_selects_its_member_of_a_union():
    class Percent(BaseModel):
        percent: int = 0

    class Cents(BaseModel):
        cents: int = 0

    assert arrived(Cents(), RootModel[Percent | Cents]).root == Cents()


# Unions and special types


class Mail(BaseModel):
    kind: Literal["mail"] = "mail"
    to: str


class Sms(BaseModel):
    kind: Literal["sms"] = "sms"
    to: str


class Card(BaseModel):
    number: str


class Bank(BaseModel):
    iban: bytes


class Voucher(BaseModel):
    number: str


Notice = Annotated[Mail | Sms, Field(discriminator="kind")]
ByNumber = Annotated[
    Annotated[Card, Tag("c")] | Annotated[Voucher, Tag("v")], Discriminator(lambda given: given["number"][0])
]
SMS, URL, NOW = Sms(to="1"), HttpUrl("https://example.org/a"), datetime(2027, 1, 2, tzinfo=UTC)


@dataclass
class Planned:
    notice: Notice
    at: AwareDatetime


class Hook(msgspec.Struct, rename="camel", tag=True):
    call_back: HttpUrl
    image: bytes
    notices: list[Notice] = []


SPECIAL = [
    (Notice, SMS),
    (Notice | None, None),
    (Mail | Sms, SMS),
    (Card | Bank | str, Bank(iban=b"DE")),
    (ByNumber, Voucher(number="v1")),
    (dict[str, list[Notice]], {"a": [SMS, Mail(to="1")]}),
    (HttpUrl, URL),
    (list[AwareDatetime], [NOW]),
    (Planned, Planned(SMS, NOW)),
]


@each_codec
@pytest.mark.parametrize(("into", "value"), [*SPECIAL, (one_of(Mail, Sms), SMS), (Hook, Hook(URL, b"\xff", [SMS]))])
def test_what_only_pydantic_reads_is_a_payload(into, value, codec):
    assert arrived(value, into, codec) == value


@pytest.mark.parametrize(("into", "value"), [*SPECIAL, (Hook, Hook(URL, b"\xff", [SMS]))])
async def test_what_only_pydantic_reads_is_an_argument_and_a_result(into, value):
    assert await through_a_job(value, into) == [value] * 3


@pytest.mark.parametrize(
    ("into", "wrong"), [(Notice, {"kind": "hunter2"}), (HttpUrl, "hunter2"), (AwareDatetime, "2027-01-02T00:00:00")]
)
def test_the_rules_of_such_a_type_apply_and_quote_no_value(into, wrong):
    with pytest.raises(DecodeError) as refused:
        arrived(wrong, into)
    assert "hunter2" not in str(refused.value)


@pytest.mark.parametrize(
    ("into", "text"),
    [
        (Card | Voucher, "Card and Voucher look alike.*Literal"),
        (list[Card | dict[str, Any]], "look alike"),
        (list[Mail] | list[Sms], "look alike"),
        (tuple[Notice, bytes], "put that field into a model"),
    ],
)
def test_what_could_arrive_as_something_else_is_refused_at_the_declaration(into, text):
    def take(value): ...

    take.__annotations__ = {"value": into}
    with pytest.raises(HandlerTypeError, match=text):
        Reader(Codecs.default(), into)
    with pytest.raises(TaskDefinitionError, match=text):
        Jobs(MemoryJobStore()).task("take")(take)


def test_a_secret_outside_of_a_model_is_refused():
    with pytest.raises(EncodeError, match="asterisks"):
        JSON.encode([SecretStr("s3cret")])


class Report(BaseModel):
    rows: Json[list[int]]

    @computed_field
    @property
    def total(self) -> int:
        return sum(self.rows)


@each_codec
def test_a_json_field_is_written_as_its_class_reads_it_beside_computed_fields(codec):
    reports = RootModel[list[Report]]([Report(rows="[1, 2]")])
    assert arrived(reports, type(reports), codec) == reports
    assert arrived(reports, object, codec) == [{"rows": "[1,2]", "total": 3}]


# Rows


class Bill(sqlmodel.SQLModel, table=True):
    id: int = sqlmodel.Field(default=None, primary_key=True)
    customer: UUID = sqlmodel.Field(default_factory=uuid4)
    total: Decimal
    due: date
    paid: bool = False


class Billed(BaseModel):
    bills: list[Bill]


def bill():
    return Bill(total=Decimal("9.50"), due=date(2027, 1, 2), paid=True)


@each_codec
def test_a_row_arrives_with_its_types(codec):
    sent = bill()
    for read in (arrived(sent, Bill, codec), arrived(Billed(bills=[sent]), Billed, codec).bills[0]):
        assert [getattr(read, name) for name in Bill.model_fields] == [None, sent.customer, sent.total, sent.due, True]
    with pytest.raises(DecodeError, match="due") as refused:
        arrived({"total": 1, "due": "hunter2"}, Bill, codec)
    assert "hunter2" not in str(refused.value)


@pytest.fixture
def session():
    engine = create_engine("sqlite://")
    for table in (Bill.__table__, Account.__table__):
        table.create(engine)
    with orm.Session(engine) as session:
        yield session
    engine.dispose()


async def test_an_expired_row_is_refused_and_a_refreshed_one_arrives(session):
    session.add(row := bill())
    nested = Billed(bills=[row])
    session.commit()
    for payload in (row, nested, {"row": row}):
        with pytest.raises(EncodeError, match=r"row of Bill has no value for id, .*refresh"):
            JSON.encode(payload)
    session.refresh(row)
    assert [each.model_dump() for each in await through_a_job(row, Bill)] == [row.model_dump()] * 3
    session.add(copy := arrived(bill(), Bill))
    session.commit()
    assert (copy.id, copy.due) == (2, row.due)


class Base(orm.MappedAsDataclass, orm.DeclarativeBase): ...


class Account(Base):
    __tablename__ = "account"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True, default=1)


def test_a_mapped_dataclass_is_refused_as_a_row():
    with pytest.raises(HandlerTypeError, match="row of SQLAlchemy, so send its id"):
        Reader(Codecs.default(), Account)


def test_a_mapped_dataclass_is_never_sent_without_its_values(session):
    session.add(row := Account())
    assert arrived(row, dict) == {"id": 1}
    session.commit()
    session.close()
    with pytest.raises(EncodeError, match="not bound to a Session"):
        JSON.encode(row)
