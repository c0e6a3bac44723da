"""The parts of a schema as fastavro has parsed it: a name, a list for a union, or a dict."""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, cast

type Node = Mapping[str, Any]
"""A type with the key `type`."""
RECORDS = ("record", "error")
NANOSECOND_EPOCHS: Mapping[str, datetime] = {
    "long-timestamp-nanos": datetime(1970, 1, 1, tzinfo=UTC),
    "long-local-timestamp-nanos": datetime(1970, 1, 1),
}
"""Logical types that fastavro takes for plain numbers."""


def node_of(schema: object, named: Mapping[str, Node]) -> Node:
    """Return any part of a schema as a dict. A union has the key `branches`."""
    if isinstance(schema, str):
        return named.get(schema) or {"type": schema}
    return {"type": "union", "branches": schema} if isinstance(schema, list) else cast("Node", schema)


def names_of(node: Node) -> tuple[str, ...]:
    """Return the name of a type with and without its namespace. Empty for a type without a name."""
    return (node["name"], node["name"].rpartition(".")[2]) if "name" in node else ()


def is_choice(branches: Sequence[Node]) -> bool:
    """Whether a dict may be of several branches of a union."""
    return sum(each["type"] in (*RECORDS, "map") for each in branches) > 1


def logical_type_of(node: Node) -> str:
    """Return fastavro's name of a logical type, such as `int-date`."""
    return f"{node['type']}-{node.get('logicalType')}"
