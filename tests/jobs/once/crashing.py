"""Forks one worker of the bank after another. Each is killed or frozen at the first moment that no other has reached.

The arguments are a URL, the kind of the functions, a folder, the signal, and the moments.
"""

import asyncio
import os
import signal
import sqlite3
import sys
import threading
import time
from contextlib import closing, suppress
from pathlib import Path

from sqlalchemy.exc import OperationalError

from tests.jobs.databases import execute
from tests.jobs.once.bank import Bank, current_label

url, kind, folder, signal_name, *moments = sys.argv[1:]
end_of_freeze = Path(folder, "thawed")
is_freezing = signal_name == "SIGSTOP"
waits_for_lock = is_freezing and "before commit" in moments
"""The frozen worker has locked its job, and the next one needs a minute to end that transaction."""


one_at_a_time = threading.Lock()


def reach(moment):
    with one_at_a_time:  # A parallel step must not go on to lock the job while this one freezes.
        return stop_if_first(moment)


def stop_if_first(moment):
    """Return whether no worker has been here before."""
    if moment not in (*moments, "failure"):
        return False
    # Of parallel steps only the first freezes. By the second, the other one may have locked the job.
    label = current_label().split()[0] if is_freezing else current_label()
    if waits_for_lock and moment != "failure" and label != "second":
        return False
    try:
        Path(folder, f"{label.replace('/', ' ')}, {moment}").touch(exist_ok=False)
    except FileExistsError:
        return False
    while moment in moments and not end_of_freeze.exists():
        time.sleep(0.2 if is_freezing else 0)  # The store's own transactions end meanwhile.
        signal.raise_signal(signal.Signals[signal_name])  # After `os.kill`, this thread could go on for a moment.
    return True


async def work(bank, is_first):
    async with bank.jobs as jobs:
        if is_first:
            await jobs.enqueue_many(task.call("a-1") for task in bank.tasks.values())
        elif not waits_for_lock:
            await asyncio.to_thread(execute, url, "UPDATE acemq_jobs SET lease_until = 0 WHERE state > 0")
            while await asyncio.to_thread(execute, url, "SELECT id FROM acemq_jobs WHERE state > 0"):
                await jobs.store.recover(100)  # It skips a job that is locked.
            await asyncio.to_thread(execute, url, "UPDATE acemq_jobs SET due_at = 0")
        # With a long lease, a worker that comes back believes in its job, and only the fence stops it.
        lease = 10 if waits_for_lock else 600
        async with jobs.work("default", concurrency=1, poll=0.1, heartbeat=lease / 5, heartbeat_timeout=lease):
            while await asyncio.to_thread(may_have_jobs):
                await asyncio.sleep(0.5)


def may_have_jobs():
    try:
        return execute(url, "SELECT id FROM acemq_jobs WHERE queue = 'default'")
    except OperationalError:  # The process has frozen within this login, and the server has given up.
        return True


def is_file_locked():
    """A worker that has frozen in a write of its store would stop all others."""
    if not url.startswith("sqlite"):
        return False
    with closing(sqlite3.connect(url.removeprefix("sqlite:///"), timeout=0)) as file:
        try:
            file.execute("BEGIN IMMEDIATE")
        except sqlite3.OperationalError:
            return True
    return False


def main():
    bank = Bank(url, kind, reach)  # It connects nowhere, and spares each worker the imports.
    living = []
    status = None
    try:
        while status != 0:
            if not (worker := os.fork()):
                living.clear()
                asyncio.run(work(bank, is_first=status is None))
                os._exit(0)
            living.append(worker)
            _, status = os.waitpid(worker, os.WUNTRACED)
            while os.WIFSTOPPED(status) and is_file_locked():
                os.kill(worker, signal.SIGCONT)
                _, status = os.waitpid(worker, os.WUNTRACED)
            if not os.WIFSTOPPED(status):
                living.pop()
                assert status in (0, signal.SIGKILL)
        end_of_freeze.touch()
        while living:
            os.kill(living[-1], signal.SIGCONT)
            assert os.waitpid(living[-1], 0)[1] == 0
            living.pop()
    finally:
        for worker in living:
            with suppress(ProcessLookupError):
                os.kill(worker, signal.SIGKILL)


if __name__ == "__main__":
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(250)
    main()
