"""`job.results`: the results of the jobs in `after=`."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any

from acemq.errors import FatalError
from acemq.jobs.stores import JobStore
from acemq.jobs.tasks.results import ResultCodec
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import FetchedJob, JobRecord, JobState, TaskResult


async def read_dependency_results(fetched: FetchedJob, store: JobStore, runtime: JobRuntime) -> DependencyResults:
    after = fetched.after
    kept = dict(await store.results(after))
    if runtime.omits_none:
        now = await store.now()
        for job_id in after:
            job = None if job_id in kept else await store.get(job_id)
            if job is not None and (result := _omitted_result(job, runtime, now)):
                kept[job_id] = result
    missing = [job_id for job_id in after if job_id not in kept]
    if missing and (own := await store.get(fetched.job.id)) is not None and own.after_end:
        missing = []  # Such a job expects that some dependencies have no result.
    return DependencyResults(after, kept, missing, runtime)


def _omitted_result(job: JobRecord, runtime: JobRuntime, now: datetime) -> TaskResult | None:
    """A job without a stored result has returned `None`, unless another value would have expired by now."""
    if job.state is not JobState.SUCCEEDED or job.finished_at is None or job.task not in runtime.omits_none:
        return None
    kept = runtime.tasks[job.task].kept(None)
    return TaskResult(job.task, kept.value) if kept and now < job.finished_at + kept.keep else None


class DependencyResults(Mapping[str, Any]):
    """Decodes a result when it is read, so that one that does not decode fails only a handler that needs it."""

    def __init__(
        self, after: Sequence[str], kept: Mapping[str, TaskResult], missing: Sequence[str], runtime: JobRuntime
    ) -> None:
        self._kept = {job_id: kept[job_id] for job_id in after if job_id in kept}
        self._missing = missing
        self._runtime = runtime

    def __getitem__(self, job_id: str) -> Any:
        if job_id not in self._kept:
            raise KeyError(
                f"job {job_id} has no result here: it must be in after=, succeed, have keep_result, and not be deleted"
            )
        kept = self._kept[job_id]
        task = self._runtime.tasks.get(kept.task)
        codec = (task and task.codec_of_result) or ResultCodec(Any, self._runtime.codecs)
        return codec.decode(kept.value, f"the result of job {job_id}")

    def check(self) -> None:
        """Raise `UnreadableResultError` if a result does not fit the annotation that its task has in this build."""
        for job_id, kept in self._kept.items():
            if (task := self._runtime.tasks.get(kept.task)) is not None and task.result_codec is not None:
                task.result_codec.decode(kept.value, f"the result of job {job_id}")

    def __contains__(self, job_id: object) -> bool:
        return job_id in self._kept

    def __iter__(self) -> Iterator[str]:
        if self._missing:
            others = f" and {len(self._missing) - 1} more" if len(self._missing) > 1 else ""
            raise FatalError(
                f"job.results lacks job {self._missing[0]}{others}, so a total would be wrong. Give each dependency "
                "keep_result=, and a Retention.done that lasts until this job runs; "
                "if results may be missing, call job.results.get(id) for the ids in job.after"
            )
        return iter(self._kept)

    def __len__(self) -> int:
        return len(self._kept)
