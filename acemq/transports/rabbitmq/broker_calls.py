"""A series of calls to the broker, of which each may fail and thereby close its channel."""

from collections.abc import Awaitable, Callable, Sequence
from itertools import batched

from aiormq import Channel, spec

from acemq._util.aio import side_by_side
from acemq.core.transport import TransportError

from . import methods
from .availability import SILENCE_SECONDS, SilentQueue, look_up
from .connection import AmqpConnection, close_channel

ITEMS_PER_CHANNEL = 16
MAX_CHANNELS_AT_ONCE = 8

type Method[T] = Callable[[Channel], Awaitable[T]]


class BrokerCalls:
    """A temporary channel, replaced whenever an error has closed it."""

    def __init__(self, connection: AmqpConnection) -> None:
        self._connection = connection
        self.version = connection.version
        self.compares_topology = connection.compares_topology
        self.channel: Channel | None = None
        self.on_answer: Callable[[], None] = lambda: None

    async def call[T](self, question: Method[T]) -> T:
        return await self._on_channel(lambda channel: self._connection.call(question(channel)))

    async def look_up(self, queue: str, patience: float) -> spec.Queue.DeclareOk:
        return await self._on_channel(lambda channel: look_up(self._connection, channel, queue, patience))

    async def check(self, kind: str, name: str, patience: float = SILENCE_SECONDS) -> None:
        """Raise if the queue or exchange does not exist, or is unavailable."""
        if kind == "queue":
            await self.look_up(name, patience)
        else:
            await self.call(lambda channel: methods.check(channel, kind, name))

    async def for_each[Item, T](
        self, do: Callable[[BrokerCalls, Item], Awaitable[T]], items: Sequence[Item]
    ) -> list[T]:
        """Return the results in the order of the items. A channel takes one call at a time, so many get several."""
        if len(items) <= ITEMS_PER_CHANNEL:
            return [await do(self, item) for item in items]

        async def on_own_channel(some: Sequence[Item]) -> list[T]:
            async with BrokerCalls(self._connection) as broker:
                broker.on_answer = self.on_answer
                return await broker.for_each(do, some)

        parts = list(batched(items, ITEMS_PER_CHANNEL, strict=False))
        results = await side_by_side(on_own_channel, parts, most=MAX_CHANNELS_AT_ONCE)
        return [result for of_part in results for result in of_part]

    async def _on_channel[T](self, work: Method[T]) -> T:
        if self.channel is None:
            self.channel = await self._connection.open_channel()
        try:
            answer = await work(self.channel)
        except TransportError as error:
            if isinstance(error, SilentQueue):
                self.channel = None
            await self._close_channel()
            self.on_answer()
            raise
        self.on_answer()
        return answer

    async def __aenter__(self) -> BrokerCalls:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._close_channel()

    async def _close_channel(self) -> None:
        channel, self.channel = self.channel, None
        if channel is not None:
            await close_channel(channel)
