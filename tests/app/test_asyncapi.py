"""The AsyncAPI document of an `App`. That of `APP` is valid by the schema of AsyncAPI 3.0.0."""

import json
import os
import re
import subprocess
import sys
from datetime import datetime
from functools import partial
from typing import Annotated, Literal

import msgspec
import pydantic
import pytest

from acemq import App, ConfigurationError, RetryPolicy, Routes, Topology, one_of
from acemq.app.app import program_of
from acemq.app.asyncapi import describe


class Line(msgspec.Struct):
    sku: str


class Order(msgspec.Struct, tag=True):
    lines: list[Line]
    at: datetime | None = None


class Refund(msgspec.Struct, tag=True):
    amount: int


class Amount(pydantic.BaseModel):
    cents: int


class Price(pydantic.BaseModel):
    amount: Amount
    parts: list[Price] = []


APP = App("amqp://me:s3cret@broker.example:5671/shop", name="shop")
APP.declare(Topology().exchange("prices", "topic").queue("orders", type="classic", durable=False))


@APP.consume("orders", one_of(Order, Refund))
async def book(message):
    """Book a courier.

    Nobody reads on.
    """


@APP.respond("quotes/ö", Line)
async def quote(message):
    return 1


@APP.subscribe("prices", "price.#", Price, group="shop")
async def note(message): ...


def document_of(app, **options):
    return describe(program_of(app), title="Shop", version="2.1.0", **options)


@pytest.mark.full
def test_it_names_queues_messages_and_payload_classes():
    document = document_of(APP)
    orders, quotes, prices = document["channels"].values()
    assert orders["address"] == "orders"
    assert orders["bindings"]["amqp"]["queue"]["durable"] is False
    assert list(orders["messages"]) == ["Order", "Refund"]
    assert quotes["address"] == "quotes/ö"
    assert (prices["address"], prices["bindings"]["amqp"]["exchange"]["name"]) == ("price.#", "prices")
    assert document["operations"]["book"]["summary"] == "Book a courier."
    assert document["operations"]["quote"]["reply"]["address"]["location"] == "$message.header#/acemq-reply-to"
    assert document["components"]["schemas"]["Order"]["required"] == ["type", "lines"]


def test_every_reference_leads_to_something():
    document = document_of(APP)
    references = re.findall(r'"\$ref": "#/([^"]+)"', json.dumps(document))
    assert len(references) > 8
    for reference in references:
        found = document
        for key in reference.split("/"):
            found = found[key]


def test_it_shows_no_password_of_the_query():
    document = document_of(APP, url="postgresql://me:p@db/shop?tls_cert_file=crt&tls_key_password=a@s3cret")
    assert document["servers"]["broker"] == {"host": "db", "protocol": "postgresql", "pathname": "/shop"}


@pytest.mark.parametrize("sign", "-/?#[@")
def test_it_shows_where_the_broker_is_and_no_password(sign):
    document = document_of(APP, url=f"amqps://me:s3cret{sign}s3cret@broker.example:5671/shop?heartbeat=5")
    assert document["servers"]["broker"] == {"host": "broker.example:5671", "protocol": "amqps", "pathname": "/shop"}
    assert "s3cret" not in json.dumps(document)


def test_classes_of_one_name_stay_apart():
    app = App("memory://")
    classes = [pydantic.create_model("Price", **{field: (int, ...)}) for field in ("cents", "euros")]
    for number, kind in enumerate(classes):
        app.consume(f"q{number}", kind)(lambda message: None)
    document = document_of(app)
    fields = [list(schema["properties"]) for schema in document["components"]["schemas"].values()]
    assert fields == [["cents"], ["euros"]]
    assert len(document["operations"]) == 2


def test_a_union_of_models_has_a_schema():
    mail, sms = (pydantic.create_model(name, kind=(Literal[name], ...)) for name in ("Mail", "Sms"))
    app = App("memory://")
    app.consume("q", Annotated[mail | sms, pydantic.Field(discriminator="kind")])(lambda message: None)
    (schema,) = document_of(app)["components"]["schemas"].values()
    assert len(schema["oneOf"]) == len(schema["$defs"]) == 2


def test_a_class_without_a_schema_is_refused():
    app = App("memory://")
    app.consume("q", dict[str, complex])(lambda message: None)
    with pytest.raises(ConfigurationError, match=r"has no JSON schema: .*complex"):
        document_of(app)


@pytest.mark.full
def test_the_command_prints_it(tmp_path):
    command = [sys.executable, "-m", "acemq.cli", "asyncapi", f"{__name__}:APP", "--title", "Shop"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=True)
    assert json.loads(done.stdout)["info"] == {"title": "Shop", "version": "1.0.0"}


@pytest.mark.full
def test_the_command_names_the_place_of_an_error_in_the_program(tmp_path):
    (tmp_path / "shop.py").write_text("\nraise OSError('no licence')\n")
    command = [sys.executable, "-m", "acemq.cli", "asyncapi", "shop:app"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False)
    text = f"shop cannot be imported: OSError: no licence ({tmp_path}/shop.py:2)\n"
    assert (done.returncode, done.stdout, done.stderr) == (1, "", text)


@pytest.mark.parametrize(
    ("payload", "key", "expected"),
    [
        (bytes, "contentType", "application/octet-stream"),
        (object, "payload", {"description": "Any value."}),
        (Annotated[int, ["not hashable"]], "payload", {"type": "integer"}),
        (
            one_of(Line, Refund, names={"line": Line, "refund": Refund}),
            "headers",
            {"type": "object", "properties": {"x-acemq-type": {"enum": ["line"]}}},
        ),
    ],
)
def test_a_message_is_described_as_its_consumer_reads_it(payload, key, expected):
    app = App()
    app.consume("q", payload)(partial(book))
    document = document_of(app)
    first, *_ = document["channels"]["q"]["messages"].values()
    assert first[key] == expected
    assert [each["summary"] for each in document["operations"].values()] == ["Book a courier."]


@pytest.mark.full
def test_the_output_is_json_whatever_the_program_prints_and_the_terminal_encodes(tmp_path):
    (tmp_path / "shop.py").write_text("""
import acemq, msgspec
print("settings are loaded")
class Limit(msgspec.Struct):
    euros: float = float("inf")
app = acemq.App(name=chr(0x1F4E6))
app.consume("q", Limit)(lambda message: None)
""")
    command = [sys.executable, "-m", "acemq.cli", "asyncapi", "shop:app"]
    output = subprocess.check_output(command, cwd=tmp_path, env={**os.environ, "PYTHONIOENCODING": "latin-1"})
    assert msgspec.json.decode(output)["info"]["title"] == "📦"


def sent_by(app):
    """The address and the message names of each operation that sends."""
    document = document_of(app)
    sent = []
    for operation in document["operations"].values():
        if operation["action"] == "send":
            channel = document["channels"][operation["channel"]["$ref"].rpartition("/")[2]]
            names = [each["$ref"].rpartition("/")[2] for each in operation.get("messages", ())]
            assert set(names) <= channel["messages"].keys()
            exchange = channel.get("bindings", {}).get("amqp", {}).get("exchange", {}).get("name")
            sent.append((exchange, channel["address"], names))
    return sent


def test_it_lists_the_queues_and_exchanges_that_a_service_declares_only_to_send():
    app = App()
    app.declare(Topology().exchange("shop", "topic").queue("orders", dead_letter=True).bind("orders", "shop", "#"))
    app.declare(Topology().exchange("payments", "topic").queue("audit").bind("audit", "payments", "#"))
    app.declare(Topology().queue("mails", dead_letter=True, retry=RetryPolicy.fixed(3, 60)))
    app.consume("orders", Order)(book)
    assert sent_by(app) == [("payments", None, []), (None, "mails", [])]
    assert sent_by(APP) == []


def test_it_lists_what_the_patterns_send_with_its_classes():
    async def pack(order: Order) -> Line: ...
    async def label(line: Line) -> Refund: ...

    app = App()
    bus = app.bus(
        Routes().command(Refund, queue="refunds").event(Order, exchange="shop").event(Line, exchange="shop"), group="g"
    )
    bus.handle(Line)(note)
    app.ordered("ledger", Refund).partitions(2).keyed_by(str)
    app.ordered("own", Refund).partitions(2).keyed_by(str).consume()(note)
    app.pipeline("ship", Order).step("pack", pack).step("label", label).elsewhere("refund", int)
    app.stream("clicks", Line)
    app.stream("opaque", type("Opaque", (), {}))
    app.stream("read", Line).read()(note)
    assert sent_by(app) == [
        (None, "refunds", ["Refund"]),
        ("shop", "order", ["Order"]),
        (None, "ledger.{partition}", ["Refund"]),
        (None, "ship.label", ["Line"]),
        (None, "ship.refund", ["Refund"]),
        (None, "clicks", ["Line"]),
        (None, "opaque", []),
    ]


class Parcel(msgspec.Struct):
    cause: Order | Refund
    size: tuple[int, str]
    discriminator: int


class Box(pydantic.BaseModel):
    size: tuple[int, str]


def test_unions_and_tuples_are_written_as_asyncapi_reads_them():
    app = App()
    app.consume("parcels", Parcel)(book)
    app.consume("boxes", Box)(book)
    schemas = {name.rpartition(".")[2]: each for name, each in document_of(app)["components"]["schemas"].items()}
    cause, size, discriminator = schemas["Parcel"]["properties"].values()
    assert (list(cause), discriminator) == (["anyOf"], {"type": "integer"})
    assert size["items"] == schemas["Box"]["properties"]["size"]["items"] == [{"type": "integer"}, {"type": "string"}]
    assert size["additionalItems"] is False


def fraud_app():
    async def pack(order: Order) -> Line: ...

    app = App(name="fraud")
    app.declare(Topology().queue("alerts", external=True).queue("payments", external=True))
    app.declare(Topology().exchange("billing.news", "topic", external=True).queue("mails", priorities="lanes"))
    app.declare(Topology().exchange("shop", "topic").queue("audit").bind("audit", "shop", "order.*"))
    app.ordered("checks", Order).reading("payments", group="old").consume()(partial(note))
    app.ordered("ledger", Refund)
    app.consume("audit", Line)(book)
    app.consume("declared-by-a-hook", Line)(quote)
    app.subscribe("billing.news", "#", Line, group="g")(note)
    app.subscribe("prices", "price.#", Line, group=None)(note)
    app.bus(Routes().command(Refund).event(Order))
    app.pipeline("ship", Order).step("pack", pack).elsewhere("label", int)
    return app


@pytest.mark.parametrize("own_url", ["", "sqlite:///development.db"])
def test_for_kafka_it_names_the_topics_and_groups(own_url, monkeypatch, caplog):
    monkeypatch.setenv("ACEMQ_URL", own_url)
    document = document_of(fraud_app(), url="kafkas://me:s3cret@127.0.0.1:9093?prefix=f.")
    found = []
    for operation in document["operations"].values():
        channel = document["channels"][operation["channel"]["$ref"].rpartition("/")[2]]
        assert channel["bindings"] == {"kafka": {"topic": channel["address"]}}
        assert {each["$ref"].rpartition("/")[2] for each in operation.get("messages", ())} <= channel["messages"].keys()
        group = operation.get("bindings", {}).get("kafka", {}).get("groupId", {}).get("enum", [])
        keys = re.findall("`(.+?)`", operation.get("description", ""))[1:]
        found.append(" ".join((operation["action"], channel["address"], *group, *keys)))
    assert sorted(found) == [
        "receive billing.news f.billing.news.g",
        "receive f.audit f.audit",
        "receive f.declared-by-a-hook f.declared-by-a-hook",
        "receive f.prices price.#",
        "receive f.ship f.ship.pack pack",
        "receive f.ship.pack f.ship.pack",
        "receive f.shop f.audit order.*",
        "receive payments old",
        "send alerts",
        "send f.events order",
        "send f.ledger",
        "send f.mails",
        "send f.mails.high",
        "send f.mails.low",
        "send f.refund",
        "send f.ship.label",
        "send payments",
    ]
    assert len(document["channels"]) == len(found) - 1
    assert document["servers"] == {"broker": {"host": "127.0.0.1:9093", "protocol": "kafka-secure"}}
    assert not caplog.records


@pytest.mark.parametrize(
    ("url", "reason"),
    [("redis://127.0.0.1", "other addresses"), ("kafka://127.0.0.1", "Kafka can have no topic|which kafka does not")],
)
def test_it_says_so_if_the_channels_are_not_those_of_the_broker(url, reason, caplog):
    assert document_of(APP, url=url)["channels"] == document_of(APP, url="amqp://127.0.0.1")["channels"]
    (warning,) = caplog.messages
    assert re.search(f"RabbitMQ would have.*({reason})", warning)


@pytest.mark.full
def test_the_command_asks_for_the_url_of_kafka():
    command = [sys.executable, "-m", "acemq.cli", "asyncapi", f"{__name__}:fraud_app"]
    variables = os.environ | {"ACEMQ_URL": "kafka://127.0.0.1"}
    done = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=60, check=True)
    assert "for the topics of Kafka, pass --url" in done.stderr
    assert "servers" not in json.loads(done.stdout)
