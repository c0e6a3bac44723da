"""What to write instead of the words of Celery, Dramatiq and Huey, for the errors that refuse them."""

from collections.abc import Mapping

_DEDUPE = "task.options(dedupe=acemq.jobs.Dedupe('key', until=acemq.jobs.Until.DONE))"


def _by_word(advice: Mapping[str, str]) -> dict[str, str]:
    return {word: text for words, text in advice.items() for word in words.split()}


FOR_TASK = _by_word({
    "retries max_retries retry_backoff retry_delay default_retry_delay min_backoff max_backoff": (
        "for three retries, write retry=acemq.RetryPolicy.exponential(4, first=1), as the first attempt counts"
    ),
    "autoretry_for retry_on retry_when": (
        "each error is retried; to retry only one, write "
        "classify=lambda error: None if isinstance(error, ConnectionError) else acemq.jobs.Failure.FATAL"
    ),
    "dont_autoretry_for throws": "write retry=acemq.RetryPolicy.exponential(5, first=1).except_for(ValueError)",
    "rate_limit": "for ten starts a second, write rate=acemq.jobs.Rate(10, per=1)",
    "concurrency lock": "to run its jobs one at a time, enqueue them with one lock: task.options(lock='name')",
    "unique dedupe": f"give each call its key: {_DEDUPE}",
    "bind context pass_context": "give the function a first parameter `job: acemq.jobs.JobContext`",
    "acks_late": "write retry_after_crash=True",
    "time_limit soft_time_limit": "write timeout= in seconds, and with process=True also soft_timeout=",
    "ignore_result store_results result_expires": "a result is kept only with keep_result=, in seconds",
})  # fmt: skip

FOR_CALL = _by_word({
    "countdown": "write task.options(delay=60).enqueue(…), in seconds",
    "eta": "write task.options(run_at=…).enqueue(…)",
    "expires": "write task.options(expires_in=60).enqueue(…), in seconds, or expires_at=",
    "unique task_id job_id": f"write {_DEDUPE}.enqueue(…)",
    "retry retries max_retries": "retries belong to the task: @jobs.task(…, retry=acemq.RetryPolicy.fixed(4, 60))",
})  # fmt: skip

TO_ENQUEUE = (
    "write `await task.enqueue(…)`, or without `async`, task.enqueue_sync(…); "
    "for a delay in seconds, put task.options(delay=60) in place of the task"
)

FOR_SCHEDULE = _by_word({
    "timezone tz": "write zone='Europe/Paris'",
    "args kwargs": "give the arguments to the call: task.call(…)",
    "every interval seconds minutes hours": "write an interval in place of the CRON expression: '@every 90s'",
})  # fmt: skip

_IN_HARNESS = (
    "write `from acemq.testing import JobsHarness`, and within `async with JobsHarness(jobs) as h`, "
    "write `handle = await task.enqueue(…)`, `await h.run(handle)` and `await handle.result()`"
)
_READ_RESULT = "write `await task.handle(id).result()`, or without `async`, BlockingJobs(jobs).result(task.handle(id))"

FOR_JOBS = _by_word({
    "concurrency drain queues": "that is an option of a worker: jobs.work('default', concurrency=1)",
    "broker backend": "one store keeps the jobs and their results: Jobs('redis://localhost'), or a database's URL",
    "task_always_eager eager immediate": f"in a test, {_IN_HARNESS}",
})  # fmt: skip

FOR_JOBS_OF_APP = _by_word({
    "concurrency drain queues": "that is an option of a worker: app.work(jobs, 'default', concurrency=1)",
})  # fmt: skip

FOR_GET = {
    "timeout": (
        "get() reads the job's record; to wait for its return value, write `await handle.result(timeout=…)`, or "
        "without `async`, acemq.jobs.BlockingJobs(jobs).result(handle, timeout=…)"
    )
}

JOBS_METHODS: dict[tuple[str, ...], str] = {
    ("conf",): (
        "give options to Jobs(…) and @jobs.task(…), declare a schedule with jobs.schedule(name, cron, task.call(…)), "
        f"and in a test, {_IN_HARNESS}"
    ),
    ("periodic_task", "add_periodic_task"): "write jobs.schedule('name', '@every 30s', task.call(…)), or give a CRON",
    ("control", "revoke"): "to cancel a job, write `await handle.cancel()`, or `await jobs.cancel(id, by='name')`",
    ("AsyncResult", "result"): _READ_RESULT,
    ("enqueue", "send_task"): TO_ENQUEUE,
    ("worker",): "to run jobs, write `async with jobs.work('default'):`",
    ("actor",): "write @jobs.task('name')",
}

TASK_METHODS: dict[tuple[str, ...], str] = {
    ("delay", "send", "defer", "aenqueue"): TO_ENQUEUE,
    ("apply_async", "send_with_options", "schedule", "using"): (
        "write `await task.options(delay=60).enqueue(…)`, or without `async`, enqueue_sync(…)"
    ),
    ("s", "si", "signature", "message", "map", "enqueue_many"): (
        "describe a call with task.call(…), and store several with `await jobs.enqueue_many(calls)`; "
        "for a chain or chord, use task.options(after=…)"
    ),
    ("apply", "run", "call_local"): "to run it here, call it as a function: task(…)",
    ("AsyncResult",): _READ_RESULT,
    ("retry",): "raise the error, or `raise acemq.ThrottledError(retry_after=60)`",
}

HANDLE_METHODS: dict[tuple[str, ...], str] = {
    ("revoke", "abort"): "write `await handle.cancel()`",
    ("state", "status", "ready"): "read `(await handle.get()).state`, or wait for the end with `await handle.wait()`",
    ("get_result",): "write `await handle.result()`",
}
