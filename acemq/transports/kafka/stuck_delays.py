"""Tells a service that its delayed messages wait at the scheduler of another, which may not deliver them.

Services without a prefix share the delay topics. Those have one partition, so one process gets every due message. If it
lacks the right to deliver one, it returns the message to that queue, where the others can see it, but not take it.
"""

import time
from collections.abc import Callable, Container, Sequence
from math import inf

from confluent_kafka import OFFSET_END, Message

from acemq.core import headers as h
from acemq.core.topology import SCHEDULE_QUEUE

from .admin import Admin, Topic
from .clients import log
from .records import headers_of
from .registry import Registry
from .tables import Table, Tables

_SHOWN_SECONDS = 30.0
"""A scheduler tries a message again at least every 10 s. After this time without a try, the message has arrived."""


def destination_of(headers: h.Headers) -> str:
    """Return the exchange or the queue that a delayed message is for."""
    return h.text(headers.get(h.SCHEDULE_EXCHANGE)) or h.text(headers.get(h.SCHEDULE_ROUTING_KEY)) or ""


class _PassedOn(Table):
    def __init__(self, topic: Topic, on_destination: Callable[[str], None]) -> None:
        super().__init__(topic, 0)
        self.fetch_at = OFFSET_END  # The client finds the end by itself, so a silent leader stops no scheduler.
        self._on_destination = on_destination

    def _apply(self, messages: list[Message]) -> None:
        for headers in map(headers_of, messages):
            if h.PASSED_ON in headers:
                self._on_destination(destination_of(headers))


class StuckDelays:
    def __init__(
        self, admin: Admin, registry: Registry, tables: Tables, *, own_names: Sequence[Container[str]]
    ) -> None:
        """`own_names`: the destinations that concern this connection."""
        self._admin = admin
        self._registry = registry
        self._tables = tables
        self._own_names = own_names
        self._is_watching = False
        self._text = ""
        self._seen_at = -inf

    @property
    def problem(self) -> str | None:
        return self._text if time.monotonic() - self._seen_at < _SHOWN_SECONDS else None

    async def watch(self) -> None:
        """Follow the topic of the returned messages from its present end."""
        if self._is_watching or self._registry.prefix:
            return
        for topic in (await self._admin.topics([f"{SCHEDULE_QUEUE}.retry"])).values():
            self._tables.follow(_PassedOn(topic, self._note))
            self._is_watching = True

    def _note(self, destination: str) -> None:
        if not any(destination in names for names in self._own_names):
            return
        is_new = self.problem is None
        self._seen_at = time.monotonic()
        self._text = (
            f"delayed messages for {destination!r} do not arrive, because the process that serves {SCHEDULE_QUEUE} may "
            "not deliver them. All services without a prefix share that topic; give each its own prefix= in the URL"
        )
        if is_new:
            log.error("%s", self._text)
