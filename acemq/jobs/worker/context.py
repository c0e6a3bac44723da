"""The state that the parts of one worker share."""

import asyncio
import threading
from collections.abc import Callable, Collection, Sequence
from functools import cached_property
from typing import Any

from acemq.jobs.tasks.context import Middleware
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.tasks.store_calls import Outages
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import Retention, WorkerRecord
from acemq.jobs.worker.built_in_tasks import make_cancel_task, make_wake_task
from acemq.jobs.worker.children.pool import ChildPool
from acemq.jobs.worker.handling.threads import HandlerThreads
from acemq.jobs.worker.options import WorkerSettings


class WorkerContext:
    """Store, clock, settings and threads of a worker. Create it in the worker's event loop."""

    life: asyncio.Task[Any]
    """The worker's own task."""
    children: ChildPool | None = None
    """A test harness has none: there a task with `process=True` runs in a thread, with the test's mocks and store."""
    queues_of_workers: Sequence[Collection[str]] = ()
    """In a test harness, the queues of each worker of the `App`. The harness has one worker in their place."""

    def __init__(
        self,
        runtime: JobRuntime,
        middlewares: Sequence[Middleware],
        settings: WorkerSettings,
        retention: Retention,
        describe: Callable[[], WorkerRecord],
        stop: Callable[[], object],
    ) -> None:
        self.runtime = runtime
        self.store = runtime.store_for_worker()
        self.clock = runtime.clock
        self.retention = retention
        self.middlewares = middlewares
        self.settings = settings
        self.describe = describe
        self.stop = stop
        self.loop = asyncio.get_running_loop()
        self.loop_thread = threading.get_ident()
        self.outages = Outages(self.store.name, self.clock, runtime.report)
        self.refused_calls: dict[object, str] = {}
        """Why each call of a workflow waits for the store. A store may take heartbeats and refuse records."""
        self.threads = HandlerThreads()
        self.runs_changed = asyncio.Event()
        self.has_progress = asyncio.Event()
        """A handler has reported progress, which the next heartbeat stores."""
        runtime.worker_contexts.add(self)

    @property
    def is_alive(self) -> bool:
        return hasattr(self, "life") and not self.life.done()

    @cached_property
    def id(self) -> str:
        return self.describe().id

    @cached_property
    def built_in_tasks(self) -> dict[str, Task[..., Any]]:
        return {task.name: task for task in (make_wake_task(self), make_cancel_task(self))}

    @property
    def loop_ends(self) -> bool:
        """Whether all tasks were cancelled, as `asyncio.run` does at its end."""
        return self.life.cancelling() > 0
