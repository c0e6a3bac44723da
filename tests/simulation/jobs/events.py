"""Carries out the events of a scenario."""

import asyncio
from contextlib import suppress

from acemq import NotWaitingError, StoreUnavailableError
from tests.simulation.jobs.history import ENDED
from tests.simulation.jobs.scenario import QUEUES

OPERATOR = "operator"
AWAIT_SECONDS = 45
POLL_SECONDS = 0.5


class Events:
    """Each event is the method with its name, but for those that wait for a call of the store."""

    def __init__(self, world, supervisors, operator, client):
        self._world, self._supervisors, self._operator, self._client = world, supervisors, operator, client

    async def happen(self, event):
        await asyncio.sleep(event.at)
        if event.awaits:
            await self._await_state(event)
        if event.kind in ("lost_answer", "slow_call", "slow_answer", "kill_at_answer"):
            self._world.traps += [event] * event.times
        else:
            await getattr(self, event.kind)(event)

    async def _await_state(self, event):
        lag = event.lag
        for _ in range(int(AWAIT_SECONDS / POLL_SECONDS)):
            state = self._world.history.state_of(event.job)
            if state == event.awaits or state in ENDED:
                break
            reached = (each for each in self._world.history.waits if (each.label, each.name) == (event.job, event.wait))
            if event.awaits == "wait" and (first := next(reached, None)):
                lag -= self._world.clock.monotonic() - first.at  # a race with the timeout needs the exact time
                break
            await asyncio.sleep(POLL_SECONDS)
        await asyncio.sleep(max(lag, 0))

    # The store

    async def store_away(self, event):
        with self._world.during("store_away"), self._world.store_away:
            await asyncio.sleep(event.seconds)

    async def clock_ahead(self, event):
        self._world.store_clock.ahead += event.seconds
        self._world.note("clock_ahead").limit = event.seconds

    async def clock_back(self, event):
        self._world.store_clock.ahead -= event.seconds
        self._world.note("clock_back", seconds=event.seconds).limit = event.seconds

    # Processes

    def _supervisor(self, event):
        return self._supervisors[event.process % len(self._supervisors)]

    async def cut(self, event):
        process = self._supervisor(event).process
        with self._world.during("cut", process.name), process.link.cut:
            await asyncio.sleep(event.seconds)

    async def freeze(self, event):
        process = self._supervisor(event).process
        with self._world.during("freeze", process.name), process.frozen:
            await asyncio.sleep(event.seconds)

    async def stop(self, event):
        supervisor = self._supervisor(event)
        supervisor.down_seconds = event.seconds
        await supervisor.process.stop()

    async def kill(self, event):
        supervisor = self._supervisor(event)
        supervisor.down_seconds = event.seconds
        supervisor.process.kill()

    async def deploy(self, event):
        self._supervisor(event).is_new = True
        await self._supervisor(event).process.stop()

    async def rollback(self, event):
        for supervisor in self._supervisors:
            if supervisor.is_new:
                supervisor.is_new = False
                await supervisor.process.stop()

    # A client, whose calls can fail

    async def signal(self, event):
        left, task = event.times, next((job.task for job in self._world.scenario.jobs if job.label == event.job), None)
        if task is None or self._world.scenario.task_of(event.job).named_waits.get(event.wait, "sleep") == "sleep":
            return  # the scenario was shrunk
        while left and (job_id := self._world.id_of(self._world.history.job_of(event.job))):
            try:
                with suppress(NotWaitingError):
                    await self._client.signal(job_id, event.wait, event.value)
                left -= 1
            except StoreUnavailableError:
                await asyncio.sleep(1)

    # The operator, whose calls take no time

    async def pause(self, event):
        queue = QUEUES[event.process % len(QUEUES)]
        if await self._view_of(queue) and await self._operator.queues.pause(queue, by=OPERATOR):
            with self._world.during("pause", label=queue):
                await asyncio.sleep(event.seconds)
            await self._operator.queues.resume(queue, by=OPERATOR)

    async def cap(self, event):
        """Let one job of a queue run at a time."""
        queue = QUEUES[event.process % len(QUEUES)]
        if await self._set_cap(queue, 1):
            with self._world.during("cap", label=queue):
                await asyncio.sleep(event.seconds)
            await self._set_cap(queue, None)

    async def cap_groups(self, event):
        """Let `times` jobs of each group run at a time."""
        queue = QUEUES[event.process % len(QUEUES)]
        while not await self._view_of(queue):
            await asyncio.sleep(POLL_SECONDS)
        await self._set_group_cap(queue, event.times)
        with self._world.during("cap_groups", label=queue):
            await asyncio.sleep(event.seconds)
        await self._set_group_cap(queue, None)

    async def _set_group_cap(self, queue, most):
        await self._operator.queues.cap_groups(queue, most, by=OPERATOR)
        self._world.group_caps[queue] = most

    async def _set_cap(self, queue, most):
        if (view := await self._view_of(queue)) and view.cap != most:
            return await self._operator.queues.cap(queue, most, revision=view.revision, by=OPERATOR)
        return None

    async def _view_of(self, queue):
        """`None`: no job or worker has created the queue yet."""
        return next((view for view in await self._operator.queues.all() if view.name == queue), None)

    async def cancel(self, event):
        for job_id, label in self._jobs(event):
            incident = self._world.note("cancel", label=label)
            incident.kind += f"_{await self._operator.cancel(job_id, by=OPERATOR)}"

    async def requeue(self, event):
        for _, label in self._jobs(event):
            self._world.note("requeue", label=label)
        if ids := [job_id for job_id, _ in self._jobs(event)]:
            await self._operator.dead.requeue_many(ids, by=OPERATOR, inspected=True)

    def _jobs(self, event):
        return [(job_id, label) for job_id, label in self._world.labels.items() if event.job in (None, label)]
