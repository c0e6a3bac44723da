"""Gauges of all open connections."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TypeAlias

import msgspec
from opentelemetry.metrics import MeterProvider, Observation

from acemq.core.telemetry.per_provider import PerProvider
from acemq.core.telemetry.spans import SCOPE
from acemq.core.transport import Depth


class GaugeSnapshot(msgspec.Struct, frozen=True):
    """Values of one connection for the gauges. Reading them needs no I/O, and works in the thread of any exporter."""

    transport: str
    connected: bool
    blocked: bool
    outstanding: int
    depths: Mapping[str, Depth]
    halted: Mapping[str, bool]
    """Whether each partition queue is halted that this connection consumes."""
    oldest: float | None = None
    """Seconds that the oldest record of an outbox has waited; `None` without a relay."""


Source: TypeAlias = Callable[[], GaugeSnapshot]


class Gauges:
    """The gauges of a meter provider, over all connections that are open in this process.

    The SDK accepts one callback for each gauge and keeps it for ever. So the gauges are created once, and their
    callbacks read the connections that are open at that moment.
    """

    def __init__(self, provider: MeterProvider) -> None:
        self._sources: dict[object, Source] = {}
        meter = provider.get_meter(SCOPE)
        meter.create_observable_gauge("acemq.transport.connected", [lambda _: self._each(min, "connected")])
        meter.create_observable_gauge("acemq.transport.blocked", [lambda _: self._each(max, "blocked")])
        meter.create_observable_gauge("acemq.publish.outstanding", [lambda _: self._each(sum, "outstanding")])
        meter.create_observable_gauge("acemq.queue.depth", [lambda _: self._depths()])
        meter.create_observable_gauge("acemq.ordered.halted", [lambda _: self._halted()])
        meter.create_observable_gauge("acemq.outbox.oldest", [lambda _: self._oldest()], "s")

    @staticmethod
    def register(provider: MeterProvider, key: object, source: Source) -> None:
        """Include a connection in the gauges until `unregister(key)`."""
        _gauges(provider)._sources[key] = source

    @staticmethod
    def unregister(key: object) -> None:
        for gauges in _gauges:
            gauges._sources.pop(key, None)

    def _read(self) -> dict[str, list[GaugeSnapshot]]:
        by_transport: dict[str, list[GaugeSnapshot]] = {}
        for source in tuple(self._sources.values()):
            reading = source()
            by_transport.setdefault(reading.transport, []).append(reading)
        return by_transport

    def _each(self, over: Callable[[Iterable[int]], int], what: str) -> Iterator[Observation]:
        """One value for all connections to a kind of broker, so that a single lost or blocked one is visible."""
        for transport, readings in self._read().items():
            yield Observation(over(int(getattr(each, what)) for each in readings), {"transport": transport})

    def _oldest(self) -> Iterator[Observation]:
        known = [source().oldest for source in tuple(self._sources.values())]
        waited = [oldest for oldest in known if oldest is not None]
        if waited:
            yield Observation(max(waited))

    def _depths(self) -> Iterator[Observation]:
        for transport, readings in self._read().items():
            latest: dict[str, Depth] = {}
            for queue, depth in (pair for each in readings for pair in each.depths.items()):
                if queue not in latest or depth.at > latest[queue].at:
                    latest[queue] = depth
            for queue, depth in latest.items():
                for state, count in (("ready", depth.ready), ("held", depth.held), ("delayed", depth.delayed)):
                    if count is not None:
                        yield Observation(count, {"queue": queue, "state": state, "transport": transport})

    def _halted(self) -> Iterator[Observation]:
        halted: dict[str, bool] = {}
        for reading in (each for readings in self._read().values() for each in readings):
            for queue, is_halted in reading.halted.items():
                halted[queue] = halted.get(queue, False) or is_halted
        for queue, is_halted in halted.items():
            yield Observation(int(is_halted), {"queue": queue})


_gauges = PerProvider(Gauges)
