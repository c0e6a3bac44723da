"""The kept results of the jobs that a running job has waited for."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from acemq.jobs.results import ResultCodec
from acemq.jobs.runtime import JobRuntime
from acemq.stores.job_values import TaskResult


class DependencyResults(Mapping[str, Any]):
    """Decodes a result when it is read, so that one that does not decode fails only a handler that needs it."""

    def __init__(self, after: Sequence[str], kept: Mapping[str, TaskResult], runtime: JobRuntime) -> None:
        self._kept, self._runtime = {job_id: kept[job_id] for job_id in after if job_id in kept}, runtime

    def __getitem__(self, job_id: str) -> Any:
        if job_id not in self._kept:
            raise KeyError(
                f"job {job_id} has no result here: it must be in after=, succeed, and keep_result long enough"
            )
        kept = self._kept[job_id]
        task = self._runtime.tasks.get(kept.task)
        codec = (task and task.result_codec) or ResultCodec(Any, self._runtime.codecs)
        return codec.decode(kept.value, f"the result of job {job_id}")

    def __contains__(self, job_id: object) -> bool:
        return job_id in self._kept

    def __iter__(self) -> Iterator[str]:
        return iter(self._kept)

    def __len__(self) -> int:
        return len(self._kept)
