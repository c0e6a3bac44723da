"""The topology as the fields of one hash. The name of a field is a JSON array.

["exchange", name]                      its kind
["queue", name]                         its id, a space, and its options
["binding", queue, exchange, pattern]   1
["owner", queue, client]                1, for each client that has declared a private queue
version                                 a random text that each change replaces
"""

from collections.abc import Mapping
from typing import cast

import msgspec

from acemq.core.topology import ExchangeKind, Topology
from acemq.core.transport import QueueMissing
from acemq.transports.base.topology import TopologySnapshot, decode_queue, encode_queue, is_private

from .keys import RedisQueue


def field_name(*parts: str) -> bytes:
    return msgspec.json.encode(parts)


class StoredTopology(TopologySnapshot[RedisQueue]):
    """The topology at one version."""

    def __init__(self, prefix: str, fields: Mapping[bytes, bytes], earlier: StoredTopology | None = None) -> None:
        """A queue that has not changed since `earlier` stays the same object."""
        self.fields = fields
        self.version = fields.get(b"version", b"")
        self.owners: dict[str, list[str]] = {}
        queues: dict[str, RedisQueue] = {}
        exchanges: dict[str, ExchangeKind] = {}
        bindings: list[tuple[str, str, str]] = []
        for field, value in fields.items():
            match [] if field == b"version" else msgspec.json.decode(field, type=list[str]):
                case ["queue", name] if earlier is not None and earlier.fields.get(field) == value:
                    queues[name] = earlier.queues[name]
                case ["queue", name]:
                    queue_id, _, options = value.decode().partition(" ")
                    queues[name] = RedisQueue(prefix, decode_queue(name, options), queue_id)
                case ["exchange", name]:
                    exchanges[name] = cast("ExchangeKind", value.decode())
                case ["binding", queue, exchange, pattern]:
                    bindings.append((exchange, pattern, queue))
                case ["owner", queue, client]:
                    self.owners.setdefault(queue, []).append(client)
                case _:
                    pass  # the version, or a field of a newer release
        super().__init__(queues, exchanges, bindings)

    def queue(self, name: str) -> RedisQueue:
        if name not in self.queues:
            raise QueueMissing(f"there is no queue {name!r}")
        return self.queues[name]

    def changes_for(self, topology: Topology, client: str, queue_id: str) -> list[bytes]:
        """Return the arguments of `declare.lua`: each field that the topology needs, its value now, and a new one."""
        wanted: dict[bytes, str] = {}
        for binding in topology.bindings:
            wanted[field_name("binding", binding.queue, binding.exchange, binding.key)] = "1"
            wanted[field_name("queue", binding.queue)] = wanted[field_name("exchange", binding.exchange)] = ""
        for exchange in topology.exchanges:
            wanted[field_name("exchange", exchange.name)] = exchange.kind
        for queue in topology.queues:
            wanted[field_name("queue", queue.name)] = f"{queue_id} {encode_queue(queue)}"
            if is_private(queue):
                wanted[field_name("owner", queue.name, client)] = "1"
        return [word for field, new in wanted.items() for word in (field, self.fields.get(field, b""), new.encode())]
