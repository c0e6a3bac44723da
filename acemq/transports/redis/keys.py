"""Names of keys. All keys of a queue have its name as their hash tag, so they are on one node of a cluster.

A message stays in its stream until it is acknowledged. Streams are read by a cursor and have no consumer group: a
group's idle times cannot express a lease or a delay for one message, and any other reader could take its entries.
"""

from urllib.parse import quote

from acemq.core.topology import Queue

_QUEUE_KEYS = (
    "m",  # hash: id of the declaration, cursors, counters, active consumer, watcher of the next due time
    "h",  # sorted set: unacknowledged messages by the end of their lease
    "t",  # hash: the fetch that holds each of them
    "r",  # sorted set: messages that are ready again, by level and position
    "w",  # sorted set: messages that were requeued with a delay, by due time
    "n",  # hash: deliveries of a message after its first
    "o",  # hash: headers that a requeue has replaced
    "d",  # sorted set: delayed publishes by due time
    "dm",  # hash: their contents
    "b",  # list: wake-up for an idle consumer
    "x",  # list: wake-up for a standby consumer
)
"""The keys of a queue, in the order of `queue.lua`. The streams `s0` to `s9` follow, one for each priority level."""


def topology_key(prefix: str, name: str) -> str:
    return f"{prefix}:t:{{topology}}:{name}"


class RedisQueue:
    """A declared queue and its keys. A queue that is deleted and declared again has another `id`."""

    def __init__(self, prefix: str, queue: Queue, queue_id: str) -> None:
        self.queue = queue
        self.name = queue.name
        self.id = queue_id
        self.levels = queue.priorities if isinstance(queue.priorities, int) else 0
        self._start = f"{prefix}:q:{{{quote(queue.name, safe='')}}}:"
        streams = [f"s{level}" for level in range(max(self.levels, 1))]
        self.keys = tuple(map(self.key, (*_QUEUE_KEYS, *streams)))
        self.publish_keys = tuple(map(self.key, ("m", "d", "dm", "b", *streams)))
        """The keys that `publish.lua` uses. The others are left out, as each key adds to the latency."""
        self.arguments = (queue_id.encode(), b"%d" % len(streams))
        """The first arguments of each script for this queue."""

    def key(self, name: str) -> bytes:
        return (self._start + name).encode()
