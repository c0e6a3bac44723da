"""Makes the events of a scenario happen. Each function here has the name of a kind of event."""

import asyncio
import itertools
from dataclasses import replace
from datetime import timedelta

from acemq.transports.memory import delay
from tests.simulation.memory import operating
from tests.simulation.memory.broker import payload_in

GAP_SECONDS = 0.5
"""Time between the end of an event and its repetition."""
FAULT_WINDOW_SECONDS = 15
"""Time in which a planned fault can hit a call."""
MAX_FAULT_SECONDS = 12
"""Longest delay of a call: a little more than the time limit of a publish."""
ORDERLY_STOP_SECONDS = 20
MAX_REPEATS_SECONDS = 200
"""An event is not repeated after this time. Longer scenarios cost time and find nothing more."""


class Events:
    def __init__(self, world, fleet):
        self._world, self._fleet, self._broker = world, fleet, world.broker

    async def happen(self, event):
        await asyncio.sleep(event.at)
        if event.kind in _FAULTS:
            await self._fail_calls(event)
            return
        if event.moment and not (event := await self._aimed(event)):
            return
        # Long pauses must come often enough to reach a delivery limit. Only a relay makes idle time expensive.
        is_limited = event.kind != "pause" or self._world.database
        for _ in range(event.times):
            await getattr(self, event.kind)(event)
            if is_limited and self._world.clock.monotonic() > event.at + MAX_REPEATS_SECONDS:
                return
            await asyncio.sleep(GAP_SECONDS)

    async def _aimed(self, event):
        """Wait for the moment of an event, and return it for the process at that step. `None`: none has come."""
        try:
            async with asyncio.timeout(FAULT_WINDOW_SECONDS):
                for _ in range(event.passes + 1):
                    name = await self._world.next_at(event.moment)
        except TimeoutError:
            return None
        names = [supervisor.process.name for supervisor in self._fleet.supervisors]
        return replace(event, process=names.index(name)) if name in names else event

    # The broker and the stores

    async def _fail_calls(self, event):
        if event.kind in ("failed_ack", "failed_renewal") and not self._world.scenario.has_leases:
            return  # elsewhere an acknowledgement fails only with its connection
        seconds = min(event.seconds, MAX_FAULT_SECONDS)
        verb, effect = _FAULTS[event.kind]
        window = FAULT_WINDOW_SECONDS * (3 if verb == "renew" else 1)
        until, calls = self._world.clock.monotonic() + window, itertools.count()

        def hits(call):
            label, *_ = payload_in((call.delivery if verb == "settle" else call).body) or [None]
            now = self._world.clock.monotonic()
            is_spared = event.hits_only_copies and not self._world.history.copies_of(label)
            # The broker delays the messages of one call in turn, and these delays must not add up.
            is_spared |= event.kind == "slow_ack" and bool(self._world.history.happened({"slow_ack"}, now - 0.001))
            if is_spared or now >= until or next(calls) < event.passes:
                return False
            self._world.note(event.kind, asyncio.get_running_loop().name, seconds=0 if effect else seconds, label=label)
            return True

        self._broker.faults.next(verb, effect or delay(timedelta(seconds=seconds)), times=event.times, match=hits)
        await asyncio.sleep(window)

    async def cut(self, event):
        process = await self._fleet.any_serving(event.process)
        self._world.note("cut", process.name)
        self._broker.disconnect("the connection was cut", client=process.name)
        await asyncio.sleep(min(event.seconds, 5))

    async def block(self, event):
        with self._world.during("block"), self._world.blocked:
            await asyncio.sleep(event.seconds)

    async def freeze(self, event):
        with self._world.during("freeze"):
            self._broker.stall("publish")
            await asyncio.sleep(event.seconds)
            self._broker.release("publish")

    async def broker_restart(self, event):
        with self._world.during("broker_restart"), self._world.broker_away:
            self._broker.disconnect("the broker restarts")
            await asyncio.sleep(event.seconds)

    async def expire_leases(self, event):
        if self._world.scenario.has_leases:
            self._broker.end_leases(most=None)

    async def expire_lease(self, event):
        if self._world.scenario.has_leases:
            self._broker.end_leases(most=1)

    async def lost_commit(self, event):
        if self._world.database:
            self._world.database.commits_to_lose += 1

    async def store_away(self, event):
        with self._world.during("store_away"), self._world.store_away:
            await asyncio.sleep(event.seconds)

    # A process

    async def pause(self, event):
        process = await self._fleet.any_serving(event.process)

        async def pause():
            for consumer in (consumers := process.service.pausable):
                consumer.pause()
            with self._world.during("pause", process.name):
                await asyncio.sleep(event.seconds)
            for consumer in consumers:
                consumer.resume()

        if process.service.pausable:
            await process.call(pause())

    async def stop(self, event):
        await (await self._next_down(event)).stop(event.limit, event.closes)

    async def kill(self, event):
        (await self._next_down(event)).kill()

    async def deploy(self, event):
        """Restart a process with the added steps. A repetition does that with the next process."""
        supervisors = [self._fleet[event.process + offset] for offset in range(self._world.scenario.processes)]
        if supervisor := next((each for each in supervisors if not each.is_deployed), None):
            supervisor.is_deployed = True
            self._world.note("deploy", (process := await _serving(supervisor)).name)
            await process.stop(event.limit, event.closes)
            await _serving(supervisor)

    async def rolling_restart(self, event):
        """Stop each process in turn, and wait for its successor."""
        for supervisor in self._fleet.supervisors:
            await (await _serving(supervisor)).stop(ORDERLY_STOP_SECONDS, event.closes)
            await _serving(supervisor)

    async def _next_down(self, event):
        supervisor = self._fleet[event.process]
        process = await _serving(supervisor)
        supervisor.down_seconds = event.seconds if event.times == 1 else min(event.seconds, 5)
        return process

    # An operator

    async def repair(self, event):
        if not self._world.is_repaired:
            self._world.note("repair")
            self._world.is_repaired = True

    async def resume(self, event):
        for process in self._fleet.serving():
            await process.call(operating.resume(self._world, process.service))

    async def skip(self, event):
        for process in self._fleet.serving():
            await process.call(operating.skip(self._world, process.service))

    async def replay(self, event):
        process = await self._fleet.any_serving(event.process)
        await process.call(operating.replay(self._world, process.service, event))

    async def rewind(self, event):
        process = await self._fleet.any_serving(event.process)
        await process.call(operating.rewind(self._world, process.service))


async def _serving(supervisor):
    while not (supervisor.process and supervisor.process.is_serving):
        await asyncio.sleep(0.25)
    return supervisor.process


_FAULTS = {
    "lost_confirm": ("publish", "lose_answer"),
    "refused_confirm": ("publish", "refuse"),
    "slow_confirm": ("publish", None),
    "failed_ack": ("settle", "fail"),
    "failed_renewal": ("renew", "fail"),
    "slow_ack": ("settle", None),
}
"""The operation that an event hits, and its effect. `None`: a delay."""
