"""An Avro schema that writes and reads values. It is the only user of fastavro."""

from __future__ import annotations

import json
from importlib import import_module
from io import BytesIO
from typing import Any

from acemq.core.codec.avro.body_check import BodyCheck
from acemq.core.codec.avro.nodes import Node, logical_type_of, node_of
from acemq.core.codec.avro.value_check import ValueCheck
from acemq.errors import ConfigurationError, MissingExtraError


class AvroSchema:
    """A parsed definition. Raises `ConfigurationError` if it is no Avro schema."""

    def __init__(self, definition: str, sent_as: str | None = None) -> None:
        """`sent_as`: its name in errors, if it is only a sender's schema. Its defaults then have no use."""
        try:
            self._fastavro = import_module("fastavro")
        except ModuleNotFoundError:
            raise MissingExtraError("AvroCodec", "avro") from None
        if not isinstance(definition, str):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(
                f"definition={type(definition).__name__} must be the text of an Avro schema; use json.dumps(…) for a "
                "dict, and read_text() for a file"
            )
        self._named: dict[str, Any] = {}
        try:
            self._parsed = self._marked(self._fastavro.parse_schema(json.loads(definition), self._named))
            self._bodies, self._values = BodyCheck(self._parsed, self._named), ValueCheck(self._parsed, self._named)
            if sent_as is None:
                self._convert_defaults()
        except Exception as error:  # fastavro raises KeyError, TypeError and more for a malformed schema
            raise ConfigurationError(
                f"the definition is no usable Avro schema: {type(error).__name__}: {error!s:.300}"
            ) from error
        node = node_of(self._parsed, self._named)
        self.name: str = sent_as or repr(node.get("name", node["type"]))

    def write(self, value: object) -> bytes:
        self._values.check(value)
        body = BytesIO()
        self._fastavro.schemaless_writer(body, self._parsed, value, disable_tuple_notation=True)
        if self._bodies.is_recursive:
            self._bodies.check(body.getvalue())  # a receiver would refuse a value that is too deep
        return body.getvalue()

    def read(self, body: bytes, writer: AvroSchema) -> Any:
        """Return the value in a body of the schema `writer`, converted to this schema. Raises `ValueError`."""
        own = None if writer is self else self._parsed
        try:
            writer._bodies.check(body)
            return self._fastavro.schemaless_reader(BytesIO(body), writer._parsed, own)
        except self._fastavro.read.SchemaResolutionError as error:
            raise ValueError(
                f"the sender's schema {writer.name} does not resolve to the schema {self.name} of this codec: "
                f"{error!s:.300}. Give new fields a default, and keep the types of the others"
            ) from None
        except Exception as error:  # such as text that is not UTF-8, or a date after the year 9999
            raise ValueError(f"the body is not Avro of schema {writer.name}: {error!s:.300}") from None

    def _marked(self, parsed: Any) -> Any:
        """Mark a schema as parsed, as fastavro does only for a record.

        Otherwise it would parse an array or a map again at each call, and refuse the converted defaults in it.
        """
        if isinstance(parsed, str):
            return parsed
        if isinstance(parsed, list):
            return [self._marked(each) for each in parsed]  # pyright: ignore[reportUnknownVariableType]
        return parsed | {"__fastavro_parsed": True, "__named_schemas": self._named}

    def _convert_defaults(self) -> None:
        """Replace the default of each field by its Python value. fastavro would give a number for a date."""
        for node in self._named.values():
            for field in node.get("fields", ()):
                if "default" in field:
                    field["default"] = self._value_of(field["default"], node_of(field["type"], self._named))

    def _value_of(self, default: Any, node: Node) -> Any:
        def inner(value: object, schema: object) -> Any:
            return self._value_of(value, node_of(schema, self._named))

        if default is None:
            return None
        match node["type"]:
            case "union":
                return inner(default, next(each for each in node["branches"] if each != "null"))
            case "array":
                return [inner(each, node["items"]) for each in default]
            case "map":
                return {key: inner(each, node["values"]) for key, each in default.items()}
            case "record" | "error":
                types = {field["name"]: field["type"] for field in node["fields"]}
                return {name: inner(each, types[name]) for name, each in default.items() if name in types}
            case kind:
                value = default.encode("latin-1") if kind in ("bytes", "fixed") else default
                read = self._fastavro.read.LOGICAL_READERS.get(logical_type_of(node))
                return value if read is None else read(value, node, None)
