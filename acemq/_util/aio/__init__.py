"""Asyncio and threads without messages: opening, cancelling, deadlines, thread pools, calls from other threads."""

from acemq._util.aio.cancellation import (
    end_task,
    is_cancelled,
    run_to_end,
    shield_from_anyio,
    shielded,
    wait_until_done,
)
from acemq._util.aio.deadline import Deadline
from acemq._util.aio.event_loops import chosen_loop, is_running_on, run_in_chosen_loop, run_in_driver_loop
from acemq._util.aio.log_thread import LogThread, report
from acemq._util.aio.lookups import own_lookups
from acemq._util.aio.loop_watch import LoopWatch
from acemq._util.aio.opening import Closable, Opening, described
from acemq._util.aio.pauses import Pauses
from acemq._util.aio.portal import LoopThread, Portal
from acemq._util.aio.side_by_side import side_by_side
from acemq._util.aio.supervision import supervise
from acemq._util.aio.task_set import TaskSet, mark_as_read
from acemq._util.aio.threads import SingleThreadExecutor, ThreadPool, in_own_thread, run_in_own_thread
from acemq._util.aio.waits import waiting_for

__all__ = [
    "Closable",
    "Deadline",
    "LogThread",
    "LoopThread",
    "LoopWatch",
    "Opening",
    "Pauses",
    "Portal",
    "SingleThreadExecutor",
    "TaskSet",
    "ThreadPool",
    "chosen_loop",
    "described",
    "end_task",
    "in_own_thread",
    "is_cancelled",
    "is_running_on",
    "mark_as_read",
    "own_lookups",
    "report",
    "run_in_chosen_loop",
    "run_in_driver_loop",
    "run_in_own_thread",
    "run_to_end",
    "shield_from_anyio",
    "shielded",
    "side_by_side",
    "supervise",
    "wait_until_done",
    "waiting_for",
]
