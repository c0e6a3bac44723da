"""Rules for jobs that have a lock or wait for others. Every job store follows them.

Dependencies. A job is `waiting` until each job in its `after` has succeeded, or with `after_end` has ended. Otherwise
one dead dependency makes it dead with the reason `dependency`. It comes back once all dead ones are requeued, if its
dedupe key is free. An operator's requeue skips it while a dependency is dead, and forgets those that were deleted.
A job whose wait has ended never waits again. The result of a dependency lasts until that job is deleted.

Locks. A job keeps its lock until it ends. A free lock goes to its oldest unfinished job, by creation time and id; if
that one is `waiting`, the lock stays free. A job is never older than its dependencies, so no circle can form.

A job that leaves `waiting` or `locked` is due from then, unless its own due time is later. Its maximum age counts from
that due time. A store may leave these changes to its next fetches, if it has recorded them with their cause.
"""

from collections.abc import Iterable, Iterator

from acemq.errors import JobRefusedError
from acemq.jobs.values import FailureText, NewJob


def stored_dependencies(jobs: Iterable[NewJob]) -> Iterator[str]:
    """Return the dependencies that must be in the store: all but those that come earlier in the batch."""
    earlier: set[str] = set()
    for job in jobs:
        if job.after:
            yield from (each for each in job.after if each not in earlier)
        earlier.add(job.id)


def unknown_dependency(job_id: str) -> JobRefusedError:
    return JobRefusedError(
        "after", job_id, "is not in the store; name a job that is committed, and that the retention has not deleted"
    )


def dependency_failure(job_id: str, *, is_deleted: bool) -> FailureText:
    """Return the error of a job that is dead because of this dependency."""
    why = "is deleted, so its end is unknown; a requeue runs this job without it" if is_deleted else "did not succeed"
    return FailureText(error_type="JobFailedError", text=f"its dependency {job_id} {why}", fault="dependency")
