"""What the processes of a run share: the broker, the stores, the clock and the history."""

from __future__ import annotations

import itertools
from contextlib import contextmanager
from datetime import timedelta
from math import inf

from acemq.transports.memory import MemoryBroker, Profile
from tests.simulation.history import Incident
from tests.simulation.memory.claims import SharedClaims
from tests.simulation.memory.database import Database

BROKERS = {
    "memory": {},
    "leased": {"lease": timedelta(seconds=30)},  # as a database or Redis
    "rabbitmq3": {"profile": Profile.RABBITMQ},
    "rabbitmq4": {"profile": Profile.RABBITMQ_4},
    "aws": {"profile": Profile.AWS},
}

_broker_numbers = itertools.count()


class Outage:
    """A state that lasts while at least one event causes it."""

    def __init__(self, switch=lambda is_on: None):
        self._causes, self._switch = 0, switch

    @property
    def is_on(self):
        return self._causes > 0

    def __enter__(self):
        self._causes += 1
        self._switch(True)

    def __exit__(self, *_):
        self._causes -= 1
        self._switch(self.is_on)


class Recorder:
    """Writes incidents into a history."""

    def __init__(self, history, clock):
        self.history, self.clock = history, clock

    def note(self, kind, process=None, *, seconds=0, label=None):
        now = self.clock.stamp()
        self.history.incidents.append(incident := Incident(kind, now, now + seconds, process, label))
        return incident

    @contextmanager
    def during(self, kind, process=None, *, label=None):
        incident = self.note(kind, process, seconds=inf, label=label)
        try:
            yield incident
        finally:
            incident.ended = self.clock.stamp()


class World(Recorder):
    def __init__(self, scenario, history, clock, folder):
        super().__init__(history, clock)
        self.scenario = scenario
        name = f"simulation-{next(_broker_numbers)}"
        self.url = f"memory://{name}"
        self.broker = broker = MemoryBroker.named(name, clock=clock, **BROKERS[scenario.broker])
        self.blocked = Outage(lambda is_on: broker.block("low on memory") if is_on else broker.unblock())
        self.broker_away = Outage(broker.refuse_dials)
        self.store_away = Outage()
        self.claims = SharedClaims(clock, self.store_away)
        self.database = Database(folder, clock, self.store_away) if scenario.has_database else None
        self.is_repaired = False
