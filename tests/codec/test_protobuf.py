"""`ProtobufCodec`, with classes that `protoc` has generated for its own library."""

import sys

import pytest
from google.protobuf.descriptor_pb2 import UninterpretedOption
from google.protobuf.duration_pb2 import Duration
from google.protobuf.struct_pb2 import Struct
from google.protobuf.type_pb2 import Field
from hypothesis import given
from hypothesis import strategies as st

import acemq
from acemq import (
    App,
    DecodeError,
    EncodeError,
    EncryptedCodec,
    HandlerTypeError,
    Keyring,
    MissingExtraError,
    ProtobufCodec,
    Topology,
    one_of,
)
from acemq.app import program_of
from acemq.app.asyncapi import describe
from acemq.codec import Codecs, Reader
from acemq.core import headers as h
from acemq.core.claims.failure_notices import notice_headers
from acemq.core.tombstones import RECORD_HEADER
from acemq.jobs import Jobs
from tests.support.waiting import until

CODEC = ProtobufCodec()
CENTS = Field(name="cents", number=150)
CENTS_ON_THE_WIRE = b"\x18\x96\x01\x22\x05cents"


@pytest.mark.parametrize("url", ["memory://", "sqlite:///{}/broker.db"])
async def test_a_payload_arrives_as_its_class_in_the_standard_format(url, tmp_path):
    async with acemq.connect(url.format(tmp_path), codec=CODEC) as mq:
        await mq.declare(Topology().queue("fields"))
        for payload, body in ((CENTS, CENTS_ON_THE_WIRE), (Field(), b"")):
            await mq.send("fields", payload)
            pulled = await mq.pull("fields", one_of(Field, None))
            assert (pulled.payload, pulled.body, pulled.content_type) == (payload, body, "application/x-protobuf")


@pytest.mark.parametrize("codec", [CODEC, EncryptedCodec(CODEC, Keyring({"k": bytes(32)}, current="k"))])
async def test_the_patterns_of_an_app(codec, caplog):
    app, seen = App("memory://", codec=codec), []
    app.declare(Topology().queue("mixed").queue("lengths"))
    ledger = app.ordered("ledger", Field).keyed_by(lambda field: field.name)

    async def note(payload: Field | Duration) -> None:
        seen.append(payload)

    @app.respond("lengths", Field)
    async def measure(field: Field) -> Duration:
        return Duration(seconds=len(field.name))

    ledger.consume()(note)
    app.consume("mixed", one_of(Field, Duration, names={"field": Field, "duration": Duration}))(note)
    async with app.lifespan():
        await ledger.send(CENTS)
        await app.mq.send("mixed", Duration(seconds=7), type="duration", delay=1)
        assert await app.mq.request("", "lengths", CENTS, Duration) == Duration(seconds=5)
        await until(lambda: len(seen) == 2)
    assert (seen, caplog.messages) == ([CENTS, Duration(seconds=7)], [])


async def test_a_send_within_an_app_writes_the_type_that_selects_the_class():
    app, seen = App("memory://", codec=CODEC), []
    app.declare(Topology().queue("mixed"))

    @app.consume("mixed", one_of(Field, Duration, names={"field": Field, "duration": Duration}))
    async def note(payload: Field | Duration) -> None:
        seen.append(payload)

    async with app.lifespan():
        with pytest.raises(EncodeError, match="the right type="):
            await app.mq.send("mixed", CENTS, type="duration")
        await app.mq.send("mixed", CENTS)
        await app.mq.send("mixed", Duration(seconds=7))
        await until(lambda: len(seen) == 2)
    assert seen == [CENTS, Duration(seconds=7)]


def test_asyncapi_names_the_message():
    app = App("memory://", codec=CODEC)

    @app.consume("fields", Field)
    async def note(field: Field) -> None: ...

    assert "The Protobuf message google.protobuf.Field." in str(describe(program_of(app), title="a", version="1"))


@pytest.mark.parametrize("path", [b"\0", b"\x02\x02", b"\x04\x02\x80\x01"], ids=["first", "second", "nested"])
def test_the_frame_of_confluents_serializer_is_passed_over(path):
    assert CODEC.decode(b"\0\0\0\0\x07" + path + CENTS_ON_THE_WIRE, Field) == CENTS


def test_equal_maps_have_equal_bodies():
    one, other = Struct(), Struct()
    one.update(dict.fromkeys("abcdefgh", 1))
    other.update(dict.fromkeys("hgfedcba", 1))
    assert CODEC.encode(one) == CODEC.encode(other)


@pytest.mark.parametrize(
    ("payload", "text"),
    [({"a": 1}, "class from protoc"), (Field, "class from protoc"), (UninterpretedOption.NamePart(), "name_part")],
)
def test_a_wrong_payload_is_refused(payload, text):
    with pytest.raises(EncodeError, match=text):
        CODEC.encode(payload)


@pytest.mark.parametrize(
    ("body", "into", "text"),
    [
        (CENTS_ON_THE_WIRE[:-1], Field, "not Protobuf of Field"),
        (b"\0\0\0", Field, "schema id"),
        (b"", UninterpretedOption.NamePart, "name_part"),
        (b"", dict, "one class from protoc"),
        (b"", Field | Duration, "one class from protoc"),
    ],
)
def test_a_wrong_body_or_class_is_refused(body, into, text):
    with pytest.raises(DecodeError, match=text):
        CODEC.decode(body, into)


@given(st.sampled_from([b"", bytes(5)]), st.binary(max_size=20))
def test_any_body_gives_its_class_or_a_decode_error(beginning, rest):
    try:
        decoded = CODEC.decode(beginning + rest, Field)
    except DecodeError:
        return
    assert type(decoded) is Field


async def test_a_missing_codec_or_extra_is_named(monkeypatch):
    async with acemq.connect("memory://") as mq:
        with pytest.raises(HandlerTypeError, match=r"codec=ProtobufCodec\(\)"):
            await mq.pull("fields", Field)
    monkeypatch.setitem(sys.modules, "google.protobuf.message", None)
    with pytest.raises(MissingExtraError, match=r"acemq\[protobuf\]"):
        ProtobufCodec()


def test_a_task_is_told_that_it_can_take_only_the_bytes():
    with pytest.raises(acemq.TaskDefinitionError, match=r"whole payload of a message.*SerializeToString"):

        @Jobs(acemq.MemoryJobStore()).task("note")
        async def note(field: Field) -> None: ...


def test_a_tombstone_is_refused_and_its_notice_is_not():
    tombstone = {h.ID: "1", h.FAILED_AT: 1, RECORD_HEADER: {"is_null": True}}
    notice = notice_headers(tombstone, "2", key=None, is_skip=False)
    reader = Reader(Codecs.of(CODEC), Field)
    with pytest.raises(DecodeError, match="is a tombstone"):
        reader.reads_as_none(tombstone)
    assert not reader.reads_as_none(notice)
    assert reader.read(b"", CODEC.content_type) == Field()
    assert Reader(Codecs.of(CODEC), one_of(Field, None)).reads_as_none(notice)
