"""Gives a sender's schema the logical types by which its values are read.

fastavro converts a value by the logical type of the writer. But adding or removing one is a compatible change, which
must not change what a reader gets. So where only one schema has a logical type, the reader's schema decides. Where both
have one, the writer's stays, because it has the unit or the scale of the stored number.
"""

from collections.abc import Mapping
from typing import Any

from acemq.codec.avro.nodes import RECORDS, Node, names_of, node_of

_SAME_BYTES = {("int", "long"), ("string", "bytes"), ("bytes", "string")}
"""The writer's and the reader's type of each promotion that keeps the encoding."""
_PROMOTIONS = _SAME_BYTES | {(whole, real) for whole in ("int", "long") for real in ("float", "double")}
_LOGICAL_KEYS = ("logicalType", "precision", "scale")


class LogicalTypes:
    def __init__(self, writer_named: Mapping[str, Node], reader_named: Mapping[str, Node]) -> None:
        self.named: dict[str, Any] = dict(writer_named)
        """The named types of the writer. `align` replaces each that it meets."""
        self._reader_named = reader_named
        self._met: set[str] = set()

    def align(self, written: Any, wanted: object) -> Any:
        """Return a part of the writer's schema, with the logical types for that part of the reader's schema."""
        node = node_of(written, self.named)
        if node["type"] == "union":
            return [self.align(each, wanted) for each in node["branches"]]
        own = self._counterpart(node, node_of(wanted, self._reader_named))
        if own is None:
            return written
        if "name" not in node:
            return self._aligned(node, own)
        if node["name"] not in self._met:
            self._met.add(node["name"])
            self.named[node["name"]] = self._aligned(node, own)
        return written

    def _counterpart(self, node: Node, wanted: Node) -> Node | None:
        """Return the reader's type for a value. In a union, a branch of the same type comes before a promotion."""
        branches = [node_of(each, self._reader_named) for each in wanted.get("branches", [wanted])]
        same = [each for each in branches if _is_same_type(node, each)]
        promoted = [each for each in branches if (node["type"], each["type"]) in _PROMOTIONS]
        return next(iter(same + promoted), None)

    def _aligned(self, node: Node, own: Node) -> Any:
        if node["type"] in RECORDS:
            return {**node, "fields": self._aligned_fields(node, own)}
        if inner := {"array": "items", "map": "values"}.get(node["type"]):
            return {**node, inner: self.align(node[inner], own[inner])}
        if "logicalType" not in own:
            plain = {key: each for key, each in node.items() if key not in _LOGICAL_KEYS}
            return plain if "name" in node else node["type"]
        if "logicalType" in node or not (node["type"] == own["type"] or (node["type"], own["type"]) in _SAME_BYTES):
            return node
        return {**node, **{key: own[key] for key in ("type", *_LOGICAL_KEYS) if key in own}}

    def _aligned_fields(self, node: Node, own: Node) -> list[Node]:
        types = {alias: field["type"] for field in own["fields"] for alias in field.get("aliases", ())}
        types |= {field["name"]: field["type"] for field in own["fields"]}
        return [
            field | {"type": self.align(field["type"], types[field["name"]])} if field["name"] in types else field
            for field in node["fields"]
        ]


def _is_same_type(written: Node, own: Node) -> bool:
    if written["type"] != own["type"]:
        return False
    return "name" not in written or not {*names_of(own), *own.get("aliases", ())}.isdisjoint(names_of(written))
