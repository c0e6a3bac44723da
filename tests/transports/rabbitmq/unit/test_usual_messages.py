"""Usual messages are read in fewer steps. The results are those of the general code, also for damaged bytes."""

from struct import error as StructError

import pytest
from pamqp import commands

from acemq.core.headers import ID
from acemq.transports.rabbitmq import field_table, frames
from tests.transports.rabbitmq.unit.fake_socket import HANDLED, content, receive_chunks

DELIVER = commands.Basic.Deliver(consumer_tag="c", delivery_tag=1, redelivered=False, exchange="e", routing_key="k")
IDS = ["", "m-1", "größe", "x" * 255]


def variants(raw):
    """The bytes whole, cut at each position, and with each byte changed."""
    yield raw
    for at, byte in enumerate(raw):
        yield raw[:at]
        for other in {0, 255, (byte + 1) % 256, (byte - 1) % 256}:
            yield raw[:at] + bytes([other]) + raw[at + 1 :]


@pytest.mark.parametrize("body", [b"", b"\xce", b"body", bytes(60)])
async def test_a_message_in_one_piece_is_read_like_one_that_arrives_byte_by_byte(body):
    method, *rest = content(HANDLED, DELIVER, body)
    for variant in variants(b"".join(rest)):
        stream = method + variant + method
        whole, single = receive_chunks(stream), receive_chunks(*(bytes([byte]) for byte in stream))
        assert (whole.ours, whole.gets, whole.end) == (single.ours, single.gets, single.end)


async def test_a_body_frame_above_the_limit_ends_the_connection_also_if_it_is_complete():
    received = receive_chunks(b"".join(content(HANDLED, DELIVER, bytes(2**17), split=2**17)))
    assert "131072 bytes in a frame of type 3" in received.end.text


@pytest.mark.parametrize("message_id", IDS)
def test_usual_properties_are_read_like_others(message_id):
    def read(raw):
        try:
            return frames.read_properties(raw)
        except IndexError, StructError:
            return None

    raw_id = message_id.encode()
    values = b"\x03a/b" + field_table.encode({"n": 1}) + b"\x02" + bytes([len(raw_id)]) + raw_id
    usual, with_unused_flag = b"\xb0\x80", b"\xb0\x82"
    assert read(usual + values).message_id == message_id
    for variant in variants(values):
        assert read(usual + variant) == read(with_unused_flag + variant)


@pytest.fixture
def layouts(monkeypatch):
    monkeypatch.setattr(field_table, "_layouts", known := {})
    return known


@pytest.mark.parametrize("message_id", [*IDS, "x" * 256, b"\xff", 7, True, None, [1]])
def test_a_table_is_read_by_a_known_layout_like_without(message_id, layouts):
    for raw in variants(field_table.encode({"a": "b", ID: message_id, "n": 1})[4:]):
        assert repr(field_table.read_headers(raw)) == repr(field_table.decode(raw))


def test_tables_that_differ_in_their_values_only_are_not_decoded_entry_by_entry(layouts, monkeypatch):
    field_table.read_headers(field_table.encode({"attempt": 1, ID: "m-1", "città": "Zürich", "own": True})[4:])
    monkeypatch.delattr(field_table, "decode")
    other = {"attempt": -2, ID: "m-2", "città": "Münche", "own": False}
    assert field_table.read_headers(field_table.encode(other)[4:]) == other


def test_tables_of_all_sizes_leave_a_limited_number_of_layouts(layouts):
    for size in range(3_000):
        field_table.read_headers(field_table.encode({"text": "x" * size})[4:])
    assert 0 < len(layouts) <= 1_024
