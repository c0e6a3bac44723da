"""Compacted partitions, read as tables: the latest record of a key counts, and a tombstone removes it."""

from abc import abstractmethod

from confluent_kafka import KafkaError, Message

from acemq.core.transport import AccessDenied, TimedOut
from acemq.transports.base.events import Condition

from .admin import CALL_SECONDS, Admin, Partition, Topic
from .clients import Clients
from .fetcher import FetchCursor, Fetcher, offset_of, weight_of


class Table(FetchCursor):
    """Follows a partition from its start."""

    def __init__(self, topic: Topic, number: int) -> None:
        super().__init__(topic, number, 0)
        self._position = 0
        self._problem: str | None = None
        self._moved = Condition()

    @abstractmethod
    def _apply(self, messages: list[Message]) -> None: ...

    async def wait_for(self, end: int) -> None:
        """Return when the table has all records before this offset."""
        while self._position < end:
            if self._problem is not None:
                raise AccessDenied(self._problem, code=KafkaError.TOPIC_AUTHORIZATION_FAILED)
            if not await self._moved.wait(CALL_SECONDS):
                raise TimedOut(f"topic {self.partition[0]!r} has sent no record for {CALL_SECONDS:g} s")

    def receive(self, messages: list[Message], position: int, /) -> None:
        self.freed_bytes += weight_of(messages)
        self._position = position
        self._problem = None
        self._moved.notify_all()
        if messages:
            self._apply(messages)

    def jump(self, missing: int, earliest: int, /) -> None:
        self.receive([], earliest)

    def fail(self, reason: str, /) -> None:
        self._problem = reason
        self._moved.notify_all()

    def suspect(self) -> None:
        """`wait_for` has a time limit of its own."""


class LetterIndex(Table):
    """The dead letters that a partition still has.

    Offsets of a group cannot tell that: Kafka forgets those of an idle group, and each replayed letter would return.
    """

    def __init__(self, topic: Topic, number: int) -> None:
        super().__init__(topic, number)
        self.offsets: dict[bytes | None, int] = {}

    @property
    def first(self) -> int:
        return min(self.offsets.values(), default=self._position)

    def has(self, message: Message) -> bool:
        return self.offsets.get(message.key()) == message.offset()

    def _apply(self, messages: list[Message]) -> None:
        for message in messages:
            if message.value() is None:
                self.offsets.pop(message.key(), None)
            else:
                self.offsets[message.key()] = offset_of(message)


class Tables:
    """The tables of a transport. They share a fetcher of their own, so that no backlog of a queue delays them."""

    def __init__(self, clients: Clients, admin: Admin) -> None:
        self._clients = clients
        self._admin = admin
        self._fetcher: Fetcher | None = None
        self._letters: dict[Partition, LetterIndex] = {}

    def follow(self, table: Table) -> None:
        if self._fetcher is None:
            self._fetcher = Fetcher(self._clients)
        self._fetcher.add(table)

    async def end_of(self, table: Table) -> int:
        return (await self._admin.ends([table.partition]))[table.partition]

    async def letters(self, topic: Topic, number: int) -> LetterIndex:
        """Return the index of a partition, with all that was written before this call."""
        index = self._letters.get((topic.name, number))
        if index is None or index.topic.id != topic.id:
            index = self._letters[topic.name, number] = LetterIndex(topic, number)
        if end := await self.end_of(index):
            self.follow(index)
            await index.wait_for(end)
        return index

    def forget(self, topic: str) -> None:
        for partition in [each for each in self._letters if each[0] == topic]:
            index = self._letters.pop(partition)
            if self._fetcher is not None:
                self._fetcher.remove(index)
