"""fixtures/wire/CONTRACT.md section 12: how a body names its schema, and how a registry numbers schemas."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory

from acemq import AvroCodec, Codecs, DbSchemaRegistry, MemorySchemaRegistry, RegisteredAvroCodec, Schema
from acemq.codec import Reader
from tests.wire.suite import Suite

SCHEMA_FRAMING = Suite("schema_framing")

FIELDS = {"0207": {"a": 1, "b": -4}, "": {}}
"""The record that each Avro body of the cases stands for."""


def definition_for(body_hex):
    fields = [{"name": name, "type": "int"} for name in FIELDS[body_hex]]
    return json.dumps({"type": "record", "name": "Case", "fields": fields})


class Registry:
    """Gives one id, has one definition under every id, and notes the ids that it is asked for."""

    def __init__(self, id, definition):
        self.id, self.definition, self.asked = id, definition, []

    async def register(self, subject, kind, definition):
        return Schema(self.id, subject, 1, kind, definition, "")

    async def by_id(self, id):
        self.asked.append(id)
        return Schema(id, "s", 1, "avro", self.definition, "")


def at_once(work):
    """The other direction of a case is a plain function, within the loop of the case."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(asyncio.run, work).result()


@SCHEMA_FRAMING.op("frame")
async def frame(given):
    definition = definition_for(given["body_hex"])
    codec = AvroCodec.registered(Registry(given["schema_id"], definition), "s", definition)
    body, content_type = await Codecs(codec).write_async(FIELDS[given["body_hex"]])
    return {"body_hex": body.hex(), "content_type": content_type}


@SCHEMA_FRAMING.op("unframe")
async def unframe(given):
    body = bytes.fromhex(given["body_hex"])
    definition = definition_for("0207" if len(body) > 5 else "")
    registry = Registry(0, definition)
    reader = Reader(Codecs(AvroCodec.registered(registry, "s", definition)), dict)
    try:
        record = await reader.read_async(body, "application/vnd.acemq.avro")
    except Exception:
        assert registry.asked == [], "the frame itself is refused"
        raise
    assert registry.asked == [RegisteredAvroCodec.schema_id_of(body)]
    return {"schema_id": registry.asked[0], "body_hex": next(key for key in FIELDS if FIELDS[key] == record)}


@SCHEMA_FRAMING.back("frame")
def a_frame_is_read_again(given, expect):
    assert at_once(unframe(expect)) == {"schema_id": given["schema_id"], "body_hex": given["body_hex"]}


@SCHEMA_FRAMING.back("unframe")
def a_frame_is_written_again(given, expect):
    assert at_once(frame(expect))["body_hex"] == given["body_hex"]


@SCHEMA_FRAMING.op("frame_fixed")
def frame_fixed(given):
    body, content_type = Codecs(AvroCodec.fixed(definition_for(given["body_hex"]))).write(FIELDS[given["body_hex"]])
    return {"body_hex": body.hex(), "content_type": content_type}


@SCHEMA_FRAMING.op("decode_fixed")
def decode_fixed(given):
    # With seven numbers, the framed body is valid Avro too: only its content type can refuse it.
    body = bytes.fromhex(given["body_hex"])
    fields = [{"name": f"n{number}", "type": "int"} for number in range(len(body))]
    reader = Reader(Codecs(AvroCodec.fixed(json.dumps({"type": "record", "name": "Case", "fields": fields}))), dict)
    return {"numbers": [*reader.read(body, given["content_type"]).values()]}


@SCHEMA_FRAMING.back("frame_fixed")
def a_bare_body_is_read_by_a_fixed_codec_alone(given, expect):
    assert decode_fixed(expect) == {"numbers": [*FIELDS[given["body_hex"]].values()]}
    assert not AvroCodec.registered(MemorySchemaRegistry(), "s", '"int"').can_decode(expect["content_type"])


async def registered(calls):
    """Return what each registry makes of the calls, after it has given the same back by id and by subject."""
    answers = []
    with TemporaryDirectory() as folder:
        database = DbSchemaRegistry(f"sqlite:///{Path(folder, 'schemas.db')}")
        await database.create()
        try:
            for registry in (MemorySchemaRegistry(), database):
                schemas = [await registry.register(*call) for call in calls]
                assert [[each.subject, each.kind, each.definition] for each in schemas] == calls
                assert [await registry.by_id(each.id) for each in schemas] == schemas
                assert await registry.versions(calls[0][0]) == [*dict.fromkeys(schemas)]
                answers.append(schemas)
        finally:
            await database.close()
    assert answers[0] == answers[1]
    return answers[0]


@SCHEMA_FRAMING.op("fingerprint")
async def fingerprint(given):
    (schema,) = await registered([["s", "avro", given["definition"]]])
    return {"sha256": schema.fingerprint}


@SCHEMA_FRAMING.op("register")
async def register(given):
    schemas = await registered(given["calls"])
    return {"ids": [each.id for each in schemas], "versions": [each.version for each in schemas]}
