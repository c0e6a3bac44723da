"""The manual's adapter for a Confluent registry, against a server that answers as that one is documented to."""

import json
import runpy
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import httpx
import pytest

import acemq
from acemq import AvroCodec, DecodeError, ProtobufCodec, SchemaRegistryError, Topology
from tests.codec.avro_versions import NEW, OLD
from tests.codec.shop_messages import shop_file

SNIPPET = Path(__file__).parents[2] / "docs" / "snippets" / "confluent_registry.py"
LINE = {"type": "record", "name": "Line", "fields": [{"name": "cents", "type": "int"}]}
REFERRING = {
    "/schemas/ids/8": json.dumps({"type": "array", "items": "Line"}),
    "/schemas/ids/8?format=resolved": json.dumps({"type": "array", "items": LINE}),
    "/schemas/ids/9": 'syntax = "proto3";',
}


class Confluent(BaseHTTPRequestHandler):
    def do_POST(self):
        definition = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["schema"]
        if self.path != "/subjects/shop%2Forders/versions":
            return self.answer(409, {"error_code": 409, "message": "incompatible with an earlier schema"})
        return self.answer(200, {"id": self.server.ids.setdefault(definition, 100_001 + len(self.server.ids))})

    def do_GET(self):
        if self.path in REFERRING:
            return self.answer_with(
                REFERRING[self.path], references=[{"name": "Line", "subject": "line", "version": 1}]
            )
        if "format=" in self.path:
            return self.answer(501, {"error_code": 501})
        schemas = {f"/schemas/ids/{id}": definition for definition, id in self.server.ids.items()}
        if self.path in schemas:
            return self.answer_with(schemas[self.path])
        return self.answer(404, {"error_code": 40403 if self.path.startswith("/schemas/ids/") else 404})

    def answer_with(self, definition, **more):
        kind = {"schemaType": "PROTOBUF"} if definition.startswith("syntax") else {}
        self.answer(200, {"schema": definition, **kind, **more})

    def answer(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_): ...


@pytest.fixture
async def registry():
    with HTTPServer(("127.0.0.1", 0), Confluent) as server:
        server.ids = {}
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{server.server_port}", trust_env=False) as client:
                yield runpy.run_path(str(SNIPPET))["ConfluentRegistry"](client)
        finally:
            server.shutdown()


async def test_bodies_of_other_senders_are_read_under_the_named_content_types(registry):
    body = await AvroCodec.registered(registry, "shop/orders", OLD).encode({"id": "a"})
    assert body == b"\0" + (100_001).to_bytes(4) + b"\2a"
    foreign = ["application/octet-stream", "avro/binary", "Application/Avro; v=1"]
    codec = AvroCodec.registered(registry, "shop/orders", NEW, also_reads=[None, *foreign])
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("orders"))
        for content_type in foreign:
            await mq.send("orders", body, content_type=content_type)
        orders = [each.payload for each in await mq.pull_many("orders", dict, codec=codec)]
    assert orders == [{"id": "a", "currency": "GBP"}] * 3
    assert (codec.can_decode(None), codec.can_decode("application/json")) == (True, False)


async def test_only_an_unknown_id_is_the_fault_of_a_message(registry):
    codec = AvroCodec.registered(registry, "other", OLD)
    with pytest.raises(SchemaRegistryError, match="incompatible with an earlier schema"):
        await codec.encode({"id": "a"})
    with pytest.raises(DecodeError, match="has no schema with id 7"):
        await codec.decode(b"\0\0\0\0\7\2a", dict)
    registry.client.base_url = registry.client.base_url.join("/wrong")
    with pytest.raises(SchemaRegistryError, match="404"):
        await codec.decode(b"\0\0\0\0\7\2a", dict)


async def test_the_same_adapter_names_the_class_of_a_protobuf_record(registry):
    text = 'syntax = "proto3";\npackage shop;\n\nmessage Placed {\n}\nmessage Refunded {\n}\n'
    schema = await registry.register("shop/orders", "PROTOBUF", text)
    refunded, placed = shop_file("Refunded", "Placed").values()
    body = b"\0" + schema.id.to_bytes(4) + b"\2\2" + refunded(cents=500).SerializeToString()
    assert await ProtobufCodec.registered(registry).decode(body, placed | refunded) == refunded(cents=500)


async def test_only_the_references_of_avro_are_resolved(registry):
    codec = AvroCodec.registered(registry, "lines", json.dumps({"type": "array", "items": LINE}))
    assert await codec.decode(b"\0\0\0\0\x08\2\x0a\0", list) == [{"cents": 5}]
    assert (await registry.by_id(9)).kind == "PROTOBUF"
