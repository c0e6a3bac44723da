"""What the processes of a run share: the broker, the stores, the clock and the history."""

import asyncio
from collections import defaultdict
from contextlib import contextmanager
from datetime import timedelta
from math import inf

from acemq.transports.memory import Profile
from tests.simulation.history import Incident
from tests.simulation.memory.broker import ObservedBroker
from tests.simulation.memory.claims import SharedClaims
from tests.simulation.memory.database import Database
from tests.simulation.memory.streams import Offsets

BROKERS = {
    "memory": {},
    "leased": {"lease": timedelta(seconds=30)},  # as a database or Redis
    "rabbitmq3": {"profile": Profile.RABBITMQ},
    "rabbitmq4": {"profile": Profile.RABBITMQ_4},
    "aws": {"profile": Profile.AWS},
}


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
        self._watchers = defaultdict(list)
        self.broker = broker = ObservedBroker(self, clock=clock, **BROKERS[scenario.broker])
        self.blocked = Outage(lambda is_on: broker.block("low on memory") if is_on else broker.unblock())
        self.broker_away = Outage(broker.refuse_dials)
        self.store_away = Outage()
        self.claims = SharedClaims(self)
        self.database = Database(folder, self) if scenario.has_database else None
        self.offsets = Offsets(self)
        self.is_repaired = False

    def reach(self, moment, process=None):
        """Tell the events that wait for this step that a process takes it. `None`: the running one."""
        for watcher in self._watchers.pop(moment, ()):
            if not watcher.done():
                watcher.set_result(process or asyncio.get_running_loop().name)

    async def next_at(self, moment):
        """Return the name of the next process that takes this step."""
        self._watchers[moment].append(watcher := asyncio.get_running_loop().create_future())
        return await watcher

    def is_undecodable(self, label, stage):
        send = self.scenario.send_of(label)
        return send.trouble == "undecodable" and send.stage == stage and not self.is_repaired
