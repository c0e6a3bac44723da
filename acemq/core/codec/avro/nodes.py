"""The parts of a schema as fastavro has parsed it: a name, a list for a union, or a dict."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeAlias, cast

Node: TypeAlias = Mapping[str, Any]
"""A type with the key `type`."""


def node_of(schema: object, named: Mapping[str, Node]) -> Node:
    """Return any part of a schema as a dict. A union has the key `branches`."""
    if isinstance(schema, str):
        return named.get(schema) or {"type": schema}
    return {"type": "union", "branches": schema} if isinstance(schema, list) else cast("Node", schema)


def logical_type_of(node: Node) -> str:
    """Return fastavro's name of a logical type, such as `int-date`."""
    return f"{node['type']}-{node.get('logicalType')}"
