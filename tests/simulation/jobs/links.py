"""The way from a process to the job store, on which calls and answers are delayed or lost."""

import asyncio
import json
from functools import partial

from acemq import NotWaitingError, StoreUnavailableError
from acemq.jobs.stores.signals import PREFIX, TIMED_OUT
from tests.simulation.jobs.groups import record_turns
from tests.simulation.jobs.history import Signalled
from tests.simulation.jobs.world import seconds_of
from tests.simulation.memory.world import Outage

CHANGING_CALLS = ("insert", "start", "settle", "recover", "tick", "cancel", "requeue")


class Link:
    """A job store that passes each call to the shared one, and has the world record what it changes."""

    def __init__(self, world, process):
        self._world, self._process = world, process
        self.name, self.capabilities = world.store.name, world.store.capabilities

    def __getattr__(self, call):
        getattr(self._world.store, call)  # the link has no other methods than the store
        return partial(self._call, call)

    async def close(self):
        """The store stays open for the other processes."""

    async def _call(self, call, *arguments, **options):
        if call == "signal" and not arguments[0].name.startswith(PREFIX):
            return await self._signal(*arguments)
        answer = await getattr(self._world.store, call)(*arguments, **options)
        if call == "fetch":
            self._world.fetched_at.update((each.job.id, self._world.clock.stamp()) for each in answer.jobs)
            if answer.jobs and self._world.has_groups:
                await record_turns(self._world, self._process, arguments[0], answer)
        elif call == "record_step" and answer:
            self._world.history.progress.append((self._world.labels[arguments[0].id], arguments[0].fence))
        elif call in CHANGING_CALLS and (call != "recover" or answer.total):
            await self._world.observe(call, self._process)
        return answer

    async def _signal(self, signal):
        world, result = self._world, "failed"
        try:
            result = "first" if await world.store.signal(signal) else "later"
        except NotWaitingError:
            result = "refused"
            raise
        finally:
            job = await world.store.get(signal.job_id)
            # A signal that a duplicate passes on has only its encoded value.
            value = "timeout" if signal.value == TIMED_OUT else json.loads(signal.value.payload)["result"]
            moment = world.clock.stamp(), seconds_of(world.store_clock.now())
            due = seconds_of(job.due_at)
            world.history.signals.append(Signalled(world.labels[job.id], signal.name, *moment, value, result, due))
        return result == "first"


class FaultyLink(Link):
    def __init__(self, world, process, crash=None):
        """`crash` ends the process, and never returns."""
        super().__init__(world, process)
        self._crash = crash
        self.cut = Outage()

    async def _call(self, call, *arguments, **options):
        await self._travel(call, "slow_call")
        answer = await super()._call(call, *arguments, **options)
        if call == "fetch" and not answer.jobs:
            call = "empty fetch"  # the events wait for one that matters
        if self._crash and self._take("kill_at_answer", call):
            await self._crash()
        await self._travel(call, "slow_answer")
        if self._take("lost_answer", call):
            self._world.note("lost_answer", self._process, label=call)
            raise StoreUnavailableError("the answer was lost")
        if call == "heartbeat":
            for job in set(arguments[0].jobs) - set(answer.kept):
                self._world.note("lease_lost", self._process, label=self._world.labels[job.id]).limit = job.fence
        return answer

    async def _travel(self, call, delay):
        seconds = self._world.scenario.round_trip / 2
        if event := self._take(delay, call):
            seconds += event.seconds
            self._world.note(delay, self._process, seconds=seconds, label=call)
        await asyncio.sleep(seconds)
        if self._world.store_away.is_on or self.cut.is_on:
            raise StoreUnavailableError("the store is away")

    def _take(self, kind, call):
        for event in self._world.traps:
            if (event.kind, event.call) == (kind, call):
                self._world.traps.remove(event)
                return event
        return None
