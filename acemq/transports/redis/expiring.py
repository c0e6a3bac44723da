"""The list of queues that may hold messages with an expiry, so that the cleanup need not visit all queues.

A script cannot write both to a queue and to the list, which are on different nodes of a cluster. So a publisher adds
its queues afterwards.
"""

from collections.abc import Sequence
from itertools import batched

from acemq._drivers.redis import Argument

from . import scripts
from .batches import MAX_ITEMS_PER_SCRIPT
from .keys import topology_key
from .reconnector import RedisReconnector


class ExpiringQueues:
    def __init__(self, server: RedisReconnector) -> None:
        self._server = server
        self.key = topology_key(server.options.prefix, "expiring")
        self.unlisted: set[str] = set()
        """Queues to which this client has written such a message since `flush`."""

    async def flush(self) -> None:
        names, self.unlisted = self.unlisted, set()
        try:
            await self._change(("add",), list(names))
        except BaseException:
            self.unlisted |= names
            raise

    async def remove(self, names: Sequence[str], *, listed_before: int) -> None:
        """Remove queues that were found empty, unless a publisher has added them since that time of the server."""
        await self._change(("remove", listed_before), names)

    async def _change(self, verb: tuple[Argument, ...], names: Sequence[str]) -> None:
        for part in batched(names, MAX_ITEMS_PER_SCRIPT, strict=False):
            await self._server.run(scripts.LIST_EXPIRING, (self.key,), (*verb, *part))
