"""Each way of sending writes the type of its payload, and refuses or warns of one that would not arrive as it is."""

import itertools
from collections.abc import Collection, Sequence
from dataclasses import dataclass, make_dataclass
from datetime import date, datetime
from typing import Annotated, Any, Literal
from zoneinfo import ZoneInfo

import msgspec
import pytest
from pydantic import (
    AfterValidator,
    AliasChoices,
    BaseModel,
    ConfigDict,
    Field,
    PlainSerializer,
    computed_field,
    create_model,
    field_validator,
)

from acemq import (
    App,
    BatchPublishError,
    ClaimCheckCodec,
    Draft,
    EncodeError,
    Envelope,
    JsonCodec,
    MemoryJobStore,
    MemoryOutboxStore,
    MemoryPayloadStore,
    Message,
    MsgpackCodec,
    Routes,
    Topology,
    connect,
    one_of,
)
from acemq.jobs import Jobs
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile

pytestmark = pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")


@dataclass
class Placed:
    order: int


@dataclass
class Cancelled:
    order: int


@dataclass
class Gift(Placed): ...


CHANGES = one_of(Placed, Cancelled, names={"placed": Placed, "cancelled": Cancelled})


class Shop:
    def __init__(self, **options):
        self.app = App(name="shop", **options)
        self.seen = []

        async def handle(message: Message) -> None:
            self.seen.append((message.type, message.payload))

        self.app.declare(Topology().queue("plain").stream("log"))
        self.app.consume("plain", CHANGES)(handle)
        self.ordered = self.app.ordered("ordered", CHANGES).keyed_by(lambda _: "key")
        self.ordered.consume()(handle)
        self.stream = self.app.stream("log", CHANGES)
        self.stream.read()(handle)

    async def by_outbox(self, destination, payload):
        outbox = self.app.mq.outbox(MemoryOutboxStore())
        await outbox.bind(None).send(destination, payload)
        await outbox.sweep()


WAYS = {
    "ordered": lambda shop, each: shop.ordered.send(each),
    "many ordered": lambda shop, each: shop.ordered.send_many([each]),
    "with an envelope": lambda shop, each: shop.ordered.send(each, envelope=Envelope.of("other")),
    "stream": lambda shop, each: shop.stream.publish(each),
    "many to a stream": lambda shop, each: shop.stream.publish_many(iter([each])),
    "name": lambda shop, each: shop.app.mq.send("plain", each),
    "many by name": lambda shop, each: shop.app.mq.send_many("plain", [each]),
    "draft": lambda shop, each: shop.app.mq.publish_batch([Draft("", "plain", each)]),
    "outbox, ordered": lambda shop, each: shop.by_outbox(shop.ordered, each),
    "outbox, stream": lambda shop, each: shop.by_outbox(shop.stream, each),
    "outbox, name": lambda shop, each: shop.by_outbox("plain", each),
}


@pytest.mark.parametrize("way", WAYS)
async def test_each_way_writes_the_type_and_refuses_what_would_not_arrive(way):
    shop = Shop()
    async with MessageHarness(shop.app) as harness:
        with pytest.raises((EncodeError, BatchPublishError), match=r"Expected `int`.*\$.order"):
            await WAYS[way](shop, Placed(None))
        takes_subclasses = way.endswith(("name", "draft"))
        if not takes_subclasses:
            with pytest.raises((EncodeError, BatchPublishError), match="would arrive as Placed"):
                await WAYS[way](shop, Gift(1))
        for each in (Gift(1) if takes_subclasses else Placed(1), Cancelled(1)):
            await WAYS[way](shop, each)
        await harness.advance(1)
    assert shop.seen == [("placed", Placed(1)), ("cancelled", Cancelled(1))]


@pytest.fixture
async def mq():
    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("q").exchange("events"))
        yield mq


async def test_a_given_type_must_select_the_class(mq):
    publisher = mq.publisher("", "q", CHANGES)
    await publisher.publish_many([Placed(1), Cancelled(1)])
    await publisher.publish({"order": 2}, type="cancelled")
    shop = Shop()
    async with MessageHarness(shop.app):
        for payload, options in ((Placed(1), {"type": "cancelled"}), (Placed(1), {"type": "x"}), ({"order": 1}, {})):
            with pytest.raises(EncodeError, match="right type="):
                await shop.stream.publish(payload, **options)
    assert [each.payload for each in await mq.pull_many("q", CHANGES, most=9)] == [
        Placed(1),
        Cancelled(1),
        Cancelled(2),
    ]


async def test_the_type_selects_the_class_after_the_delay_queues():
    shop = Shop()
    async with MessageHarness(shop.app, profile=Profile.RABBITMQ) as harness:
        await shop.app.mq.send("plain", Cancelled(1), delay=72)
        await harness.advance(72)
    assert shop.seen == [("cancelled", Cancelled(1))]


async def test_a_delay_that_would_lose_the_type_is_refused():
    shop = Shop(interop=True)
    async with MessageHarness(shop.app, profile=Profile.RABBITMQ):
        with pytest.raises(EncodeError, match="delay it in an outbox"):
            await shop.app.mq.send("plain", Placed(1), delay=60)


@pytest.mark.parametrize("exchange", ["events", ""])
async def test_a_publisher_only_warns_because_consumers_may_read_the_subclass(mq, exchange, caplog):
    class Urgent(Placed): ...

    await mq.publisher(exchange, "urgent", Placed).publish(Urgent(1), mandatory=False)
    assert "is of class Urgent, and would arrive as Placed" in caplog.text


async def test_the_warning_of_a_lost_zone_names_the_payload_class(mq, caplog):
    @dataclass
    class Visit:
        at: datetime

    visit = Visit(datetime(2027, 7, 1, tzinfo=ZoneInfo("Europe/Stockholm")))
    await mq.publisher("", "q", Visit).publish(visit)
    assert "a datetime in `Visit` arrives with a fixed offset" in caplog.text


class Invoice(BaseModel):
    cents: int = Field(alias="Cents", ge=0)
    due: date | None = None
    number: int | str = 0
    lines: dict[str, tuple[Cancelled, ...]] = {}
    state: Literal["open", "paid"] = "open"


@pytest.mark.parametrize("value", [Cancelled(1), Invoice(Cents=1)])
async def test_a_direct_send_reads_the_first_value_of_a_plain_type_and_an_outbox_reads_each(mq, value):
    reads = []

    class Counting(JsonCodec):
        def decode(self, body, into):
            reads.append(body)
            return super().decode(body, into)

    publisher = mq.publisher("", "q", type(value), codec=Counting())
    await publisher.publish_many([value] * 5)
    assert len(reads) == 1
    await mq.outbox(MemoryOutboxStore()).bind(None).send_many(publisher, [value] * 5)
    assert len(reads) == 6


class Accepted(BaseModel): ...


class Denied(BaseModel): ...


class Assessed(BaseModel):
    verdict: Accepted | Denied


ACCEPTED, DENIED = Assessed(verdict=Accepted()), Assessed(verdict=Denied())
MIXED_UP = "is of class Denied, and would arrive as Accepted"


@pytest.mark.parametrize("way", ["ordered", "bus", "name", "outbox", "request"])
async def test_another_member_of_a_union_is_refused_also_after_a_value_has_passed(way):
    async def pay(assessed: Assessed) -> None: ...

    app = App(name="claims")
    app.declare(Topology().queue("q").queue("asked"))
    app.consume("q", Assessed)(pay)
    app.respond("asked", Assessed)(pay)
    ordered = app.ordered("ordered", Assessed).keyed_by(lambda _: "key")
    async with MessageHarness(app):
        send = {
            "ordered": ordered.send,
            "bus": app.mq.bus(Routes().command(Assessed)).send,
            "name": lambda each: app.mq.send("q", each),
            "outbox": lambda each: app.mq.outbox(MemoryOutboxStore()).bind(None).send("q", each),
            "request": lambda each: app.mq.request("", "asked", each, bytes),
        }[way]
        await send(ACCEPTED)
        with pytest.raises(EncodeError, match=MIXED_UP):
            await send(DENIED)


async def test_a_pipeline_does_not_hand_over_another_member_of_a_union(mq):
    async def assess(is_covered: bool) -> Assessed:
        return ACCEPTED if is_covered else DENIED

    async def pay(assessed: Assessed) -> None: ...

    claims = await mq.pipeline("claims", bool).step("assess", assess).step("pay", pay).start()
    await claims.send(True)
    await claims.send(False)
    assert MIXED_UP in (await mq.pull("claims.pay.parked", dict, wait=30)).failure.text


async def test_a_later_reply_that_its_own_class_would_misread_is_warned_of(mq, caplog):
    class Answer(Assessed): ...

    async def assess(is_covered: bool) -> Answer:
        return Answer(verdict=Accepted() if is_covered else Denied())

    await mq.respond("q", bool, assess)
    for is_covered in (True, False):
        await mq.request("", "q", is_covered, Answer)
    assert MIXED_UP in caplog.text


TICKS = itertools.count(1)


def model_of(annotation, **options):
    return create_model("Fee", value=(annotation, Field(0, **options))).model_construct


def dataclass_of(annotation, **namespace):
    return make_dataclass("Fee", [("value", annotation)], namespace=namespace)


def stamp(fee):
    fee.value = fee.value and next(TICKS)


@pytest.mark.parametrize(
    ("make", "first", "later"),
    [
        (model_of(int, exclude=True), 0, 500),
        (model_of(Annotated[int, AfterValidator(abs)]), 0, -1),
        (model_of(Annotated[int, PlainSerializer(lambda value: value // 10 * 10)]), 0, 1),
        (model_of(date | str), "soon", date(2027, 1, 2)),
        (dataclass_of(int, __post_init__=stamp), 0, 1),
        (dataclass_of(list), [], [date(2027, 1, 2)]),
        (dataclass_of(Any), "", date(2027, 1, 2)),
    ],
)
async def test_a_later_value_that_changes_is_sent_with_a_warning(mq, make, first, later, caplog):
    fees = await mq.ordered("fees", type(make(value=first))).keyed_by(lambda _: "key").declare()
    await fees.send(make(value=first))
    assert not caplog.messages
    await fees.send(make(value=later))
    assert "Fee does not arrive as it was sent: `Fee.value" in caplog.text


class Line(BaseModel):
    model_config = ConfigDict(extra="forbid")

    @computed_field
    @property
    def euros(self) -> int:
        return 5


@pytest.mark.parametrize("codec", [JsonCodec(), ClaimCheckCodec(JsonCodec(), MemoryPayloadStore(), threshold=0)])
async def test_an_outbox_stores_no_model_that_its_class_cannot_read(mq, codec):
    store = MemoryOutboxStore()
    with pytest.raises(EncodeError, match="euros: Extra inputs"):
        await mq.outbox(store).bind(None).send(mq.bus(Routes().command(Line)), Line(), codec=codec)
    assert await store.pending_count() == 0


async def test_a_codec_that_only_writes_can_send(mq):
    class Writing(JsonCodec):
        def decode(self, body, into):
            raise NotImplementedError

    await mq.publisher("", "q", Placed, codec=Writing()).publish(Placed(1))
    assert (await mq.pull("q", Placed)).payload == Placed(1)


@pytest.mark.parametrize("way", ["send", "outbox", "enqueue"])
async def test_one_warning_names_the_fields_that_change_and_none_of_their_values(mq, way, caplog):
    class Fee(BaseModel):
        cents: int
        note: str = Field("", exclude=True)
        due: date | str
        account: str

        @field_validator("cents")
        @classmethod
        def to_whole_euros(cls, cents):
            return cents // 100 * 100

    @Jobs(MemoryJobStore()).task("charge")
    def charge(fee: Fee): ...

    fee = Fee(cents=0, note="hunter2", due=date(2027, 1, 2), account="a")
    fee.cents = 5001
    for _ in range(2):
        if way == "send":
            await mq.send("q", fee)
        elif way == "outbox":
            await mq.outbox(MemoryOutboxStore()).bind(None).send(mq.publisher("", "q", Fee), fee)
        else:
            charge.call(fee)
    (text,) = caplog.messages
    assert all(part in text for part in ("Fee", ".cents`", ".note`", ".due` is of class date, and would arrive as str"))
    assert not any(part in text for part in ("account", "hunter2", "500"))


@pytest.mark.parametrize(
    ("family", "annotation", "value", "warns"),
    [
        *((family, Sequence[int], (1,), False) for family in ("dataclass", "struct", "model")),
        ("dataclass", Collection[int] | None, (), False),
        ("dataclass", dict[str, Sequence[Sequence[int]]], {"a": ((1,),)}, False),
        ("dataclass", Sequence[Any], ((1,),), True),
        ("dataclass", Sequence[str], (date(2027, 1, 2),), True),
        ("dataclass", list[int], (1,), True),
    ],
)
async def test_a_tuple_may_arrive_as_a_list_where_both_are_declared(mq, family, annotation, value, warns, caplog):
    if family == "model":
        kind = create_model("Cart", all_items=(annotation, ...))
    elif family == "struct":
        kind = msgspec.defstruct("Cart", [("all_items", annotation)], rename="camel")
    else:
        kind = make_dataclass("Cart", [("all_items", annotation)])
    await mq.publisher("", "q", kind).publish(kind(all_items=value))
    assert bool(caplog.messages) == warns


@pytest.mark.parametrize(
    ("names", "by_name"),
    [
        ({"serialization_alias": "Cents"}, True),
        ({"validation_alias": "Cents"}, False),
        ({"validation_alias": "Cents"}, True),
        ({"validation_alias": AliasChoices("Cents", "cents")}, False),
        ({"alias": "Cents"}, False),
    ],
)
async def test_a_field_with_any_alias_arrives_without_a_warning(mq, names, by_name, caplog):
    fee = create_model("Fee", __config__={"populate_by_name": by_name}, cents=(int, Field(0, **names)))
    bill = create_model("Bill", fees=(list[fee] | None, None))
    sent = bill(fees=[fee().model_copy(update={"cents": 4})])
    for _ in range(2):
        await mq.send("q", sent)
        assert (await mq.pull("q", bill)).payload.fees[0].cents == 4
    assert not caplog.messages


async def test_a_bus_only_warns_of_a_subclass_in_a_field(mq, caplog):
    @dataclass
    class Ship:
        placed: Placed

    bus = mq.bus(Routes().command(Ship))
    await bus.send(Ship(Placed(1)))
    await bus.send(Ship(Gift(1)))
    assert "`Ship.placed` is of class Gift" in caplog.text


def test_a_private_attribute_is_no_reason_to_refuse_a_model(caplog):
    class Cart(BaseModel):
        _last: Placed = Placed(0)

        def add(self, placed):
            self._last = placed

    @Jobs(MemoryJobStore()).task("pay")
    def pay(cart: Cart): ...

    cart = Cart()
    cart.add(Gift(1))
    pay.call(cart)
    assert "`cart._last` is of class Gift" in caplog.text


@pytest.mark.parametrize("excludes", [False, True])
def test_an_unset_choice_that_arrives_as_set_is_warned_of(excludes, caplog):
    patch = create_model("Patch", kind=(Literal["patch"], "patch"), status=(Literal["new", "paid"], "new"))
    MsgpackCodec(exclude_unset=excludes).encode(patch())
    assert "arrive as set: status." in caplog.text


async def test_any_codec_that_loses_unset_fields_is_warned_of(mq, caplog):
    class Plain(JsonCodec):
        def encode(self, payload):
            return payload.model_dump_json().encode()

    patch = create_model("Patch", name=(str, ""))
    await mq.send("q", create_model("Update", patches=(list[patch], ...))(patches=[patch()]), codec=Plain())
    assert "the unset fields of Patch arrive as set: name" in caplog.text
