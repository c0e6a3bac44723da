"""Counts of live objects and tasks in this process, and of connections on the broker."""

import asyncio
import gc
import json
from collections import Counter
from typing import Any

from tests.services import RabbitMQ

PACKAGES = ("acemq", "aiormq")


def objects() -> Counter[str]:
    """Count live objects of acemq and of its driver, by class."""
    gc.collect()
    names = (f"{type(found).__module__}.{type(found).__qualname__}" for found in gc.get_objects())
    return Counter(name for name in names if name.partition(".")[0] in PACKAGES)


def tasks() -> int:
    return len(asyncio.all_tasks())


async def on_broker(server: RabbitMQ) -> dict[str, Any]:
    """Return the connections, channels and consumers on the broker, by name if they have one."""

    def ask() -> dict[str, Any]:
        rows = {
            what: json.loads(server.ctl(f"list_{what}", "--formatter", "json", *columns))
            for what, *columns in (
                ("connections", "client_properties"),
                ("channels", "pid"),
                ("consumers", "queue_name", "consumer_tag"),
            )
        }
        return {
            "connections": sorted(_name(row) for row in rows["connections"]),
            "channels": len(rows["channels"]),
            "consumers": sorted((row["queue_name"], row["consumer_tag"]) for row in rows["consumers"]),
        }

    return await asyncio.to_thread(ask)


def _name(row: dict[str, Any]) -> str:
    properties = {name: value for name, _, value in row["client_properties"]}
    return str(properties.get("connection_name", ""))
