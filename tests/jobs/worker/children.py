"""Tasks that run in child processes, and how they end."""

from datetime import timedelta

from acemq import RetryPolicy
from tests.support import processes
from tests.support.waiting import until, until_async

ONCE = RetryPolicy.none()
MOMENT, HOUR = timedelta(milliseconds=1), timedelta(hours=1)


def in_child(jobs, function, **options):
    options = {"retry": ONCE, "keep_result": HOUR, **options}
    return jobs.task(function.__name__, process=True, **options)(function)


async def ended(handle):
    async def has_ended():
        return (await handle.get()).finished_at

    await until_async(has_ended)
    return await handle.get()


async def result_of(task, *args):
    handle = await task.enqueue(*args)
    assert (job := await ended(handle)).state == "succeeded", job.last_error
    return await handle.result()


async def all_gone(pids):
    await until(lambda: not any(map(processes.is_running, pids)))


def own_children():
    return set(processes.children())


def failures(told):
    return [each.failure for each in told if each.failure is not None]
