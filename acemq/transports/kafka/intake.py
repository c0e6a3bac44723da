"""Chooses the fetched records that belong to a queue, where a topic also holds others."""

import asyncio
from collections import Counter, deque
from collections.abc import Callable
from functools import cache
from math import inf

from confluent_kafka import Message

from acemq.core.topology import matches
from acemq.errors import AcemqError
from acemq.transports.base.events import TimedEvent

from .entries import QueueEntry
from .feed import Feed
from .fetcher import offset_of
from .records import routing_key_of
from .registry import Registry
from .tables import Tables


class Intake:
    """Adds the fetched records of one queue to their feeds, in their order."""

    def __init__(
        self,
        entry: QueueEntry,
        registry: Registry,
        tables: Tables,
        unmatched: Counter[str],
        on_added: Callable[[Feed], None],
    ) -> None:
        self._unmatched = unmatched
        self._entry = entry
        self._registry = registry
        self._tables = tables
        self._on_added = on_added
        self._waiting: deque[tuple[Feed, list[Message], int]] = deque()
        self._has_work = TimedEvent()
        self._checked = 0
        """The number of waiting batches that were fetched before the registry was last read."""

    def add(self, feed: Feed, messages: list[Message], position: int) -> None:
        if feed.source.exchange or self._entry.kind == "letters":
            self._waiting.append((feed, messages, position))
            self._has_work.set()
            return
        wanted = messages
        if self._entry.kind == "private":
            wanted = [each for each in messages if routing_key_of(each, "") == self._entry.name]
        feed.add(messages, wanted, position)
        self._on_added(feed)

    async def run(self) -> None:
        while await self._has_work.wait():
            self._has_work.clear()
            while self._waiting:
                feed, messages, position = self._waiting[0]
                try:
                    wanted = [] if feed.is_leaving or not messages else await self._choose(feed, messages)
                except AcemqError as error:
                    feed.fail(str(error))
                    await asyncio.sleep(1)
                    continue
                self._waiting.popleft()
                self._checked -= 1
                if not feed.is_leaving:
                    feed.add(messages, wanted, position)
                    self._on_added(feed)

    async def _choose(self, feed: Feed, messages: list[Message]) -> list[Message]:
        if self._entry.kind == "letters":
            index = await self._tables.letters(feed.topic, feed.number)
            return list(filter(index.has, messages))
        wanted = self._bound(feed, messages)
        if len(wanted) < len(messages) and self._checked <= 0:
            # A newer build may have bound these records a moment ago, and passing over them is final.
            fetched = len(self._waiting)
            await self._registry.refresh()
            self._checked = fetched
            wanted = self._bound(feed, messages)
        if self._entry.kind == "work":  # Each private queue has a new name, so their counts would pile up.
            self._unmatched[self._entry.name] += len(messages) - len(wanted)
        return wanted

    def _bound(self, feed: Feed, messages: list[Message]) -> list[Message]:
        exchange = self._registry.exchanges.get(feed.source.exchange)
        if exchange is None:
            return []
        bindings = self._registry.bindings_of(self._entry.name, exchange.name)

        @cache
        def bound_from(key: str) -> float:
            matching = (each for each in bindings if _is_match(exchange.kind, each.pattern, key))
            return min((each.start.offset(feed.topic.id, feed.number) for each in matching), default=inf)

        return [each for each in messages if offset_of(each) >= bound_from(routing_key_of(each, exchange.name))]


def _is_match(kind: str, pattern: str, key: str) -> bool:
    return kind == "fanout" or (matches(pattern, key) if kind == "topic" else pattern == key)
