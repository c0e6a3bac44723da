"""Keeps a step that runs again from enqueueing its jobs twice."""

import asyncio
import logging
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from itertools import batched
from typing import NoReturn

import msgspec
from msgspec.structs import replace

from acemq.errors import FatalError
from acemq.jobs.formats.ids import digest
from acemq.jobs.stores.signals import ENQUEUED, as_entry
from acemq.jobs.tasks.child_records import enqueued_by
from acemq.jobs.tasks.enqueueing import IDS_OF_STEP
from acemq.jobs.values import NewJob
from acemq.jobs.worker.workflow.earlier_calls import EarlierCalls, EnqueuedCall
from acemq.jobs.worker.workflow.journal import Journal
lazy from acemq.jobs.worker.context import WorkerContext

log = logging.getLogger("acemq")

MAX_IDS_PER_ENTRY = 300


class ChildIds:
    """Gives each call that a step enqueues the same id in each run of the step. The id is recorded before the job."""

    def __init__(
        self, step: str, version: int, worker: WorkerContext, journal: Journal, refuse: Callable[[Exception], NoReturn]
    ) -> None:
        """`refuse` ends the run with an error that the handler cannot catch."""
        self._step, self._version, self._worker, self._journal, self._refuse = step, version, worker, journal, refuse
        self._earlier: EarlierCalls | None = None
        self._latest: dict[tuple[str, str, str, int], EnqueuedCall] = {}
        self._matching = asyncio.Lock()
        self._is_over = False
        self._is_inspected = False
        self._has_new_calls = False
        self._has_equal_calls = False

    @contextmanager
    def in_force(self) -> Generator[None]:
        token = IDS_OF_STEP.set(self._with_ids)
        try:
            yield
        finally:
            self._is_over = True  # A task that the step has started keeps the context.
            IDS_OF_STEP.reset(token)
            self._warn_of_unclear_calls()

    def _warn_of_unclear_calls(self) -> None:
        """Only the program knows whether these calls repeat earlier ones."""
        if self._earlier and self._earlier.left and self._has_new_calls:
            log.warning(
                "step %r of job %s has run again, and has enqueued calls with other arguments or options as "
                "further jobs; if they stand for its earlier calls, compute those values in a step before it",
                self._step, self._journal.job.id,
            )  # fmt: skip
        if self._has_equal_calls:
            log.warning(
                "step %r of job %s enqueues equal calls, so a later run that skips finished work would enqueue too "
                "few; give each call its own argument or dedupe key",
                self._step, self._journal.job.id,
            )  # fmt: skip

    async def _with_ids(self, jobs: Sequence[NewJob]) -> Sequence[NewJob]:
        loop = self._worker.loop
        if self._is_over:
            return jobs
        if asyncio.get_running_loop() is not loop:
            return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(self._with_ids(jobs), loop))
        prefix = enqueued_by(self._step)
        if self._earlier is None:
            found = (entry for name, entry in self._journal.entries.items() if name.startswith(prefix))
            calls = (call for entry in found for call in msgspec.json.decode(entry.payload, type=list[EnqueuedCall]))
            self._earlier = EarlierCalls(calls, self._version, self._worker, self._journal)
        async with self._matching:
            known, new = await self._match(jobs, self._earlier)
        parts = batched(new, MAX_IDS_PER_ENTRY, strict=False)
        await self._journal.write_all({prefix + part[0].id: as_entry(part) for part in parts})
        return known

    async def _match(self, jobs: Sequence[NewJob], earlier: EarlierCalls) -> tuple[list[NewJob], list[EnqueuedCall]]:
        """Return the jobs with their final ids, and the calls that repeat no earlier one."""
        known: dict[str, NewJob] = {}
        new: list[EnqueuedCall] = []
        for given in jobs:
            job = replace(given, after=tuple(known[each].id if each in known else each for each in given.after))
            call = earlier.describe(job)
            if not job.dedupe:
                self._note_if_equal(call)
            if (earlier_id := await earlier.take(job, call)) is None:
                new.append(call)
            known[job.id] = replace(job, id=earlier_id or job.id)
        for call in new:
            if not self._is_inspected and (original := earlier.possible_original(known[call.id])):
                await self._require_inspection(known[call.id], original)
        self._has_new_calls |= bool(new)
        return list(known.values()), new

    def _note_if_equal(self, call: EnqueuedCall) -> None:
        key = (call.task_and_options, call.arguments, call.queue, call.priority)
        if key in self._latest and self._latest[key].is_scheduled_like(call):
            self._has_equal_calls = True
        self._latest[key] = call

    async def _require_inspection(self, job: NewJob, original: str) -> None:
        """End the run, unless the job has died here before and was requeued."""
        journal = self._journal
        stop = f"{ENQUEUED}stop {digest(self._step, self._version)} "
        deaths = (run for run in await journal.earlier_runs() if run.outcome == "dead")
        self._is_inspected = any(f"{stop}{run.fence}" in journal.entries for run in deaths)
        if not self._is_inspected:
            await journal.write(f"{stop}{journal.job.fence}", as_entry(None))
            text = (
                f"step {self._step!r} runs again after a deploy, and its new call of {job.task!r} may repeat a job "
                f"that it has enqueued before, such as {original}. A requeue enqueues the new calls as further jobs; "
                "if that would do work twice, first deploy a step that repeats or skips its earlier calls"
            )
            self._refuse(FatalError(text))
