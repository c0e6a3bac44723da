"""Functions for tasks with `process=True`. Child processes import this module, so it imports little."""

import ctypes
import logging
import multiprocessing
import os
import re
import resource
import signal
import subprocess
import sys
import threading
import time
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

from opentelemetry import trace

from acemq import Ack, Depends, MemoryJobStore
from acemq.jobs import JobContext, Jobs, JobSnooze, current_job

log = logging.getLogger("shop")
kept = []


def pass_on_numbered_keys() -> None:
    async def note(details: dict) -> None: ...

    Jobs(MemoryJobStore()).task("note")(note).call({1: "one"})


class Declined(Exception):
    def __init__(self, card, *, code):
        super().__init__(f"card {card} is declined")
        self.code, self.lock = code, threading.Lock()


@dataclass
class Locked:
    name: str

    def __post_init__(self):
        self.lock = threading.Lock()


def pid() -> int:
    return os.getpid()


def wait_for_child(url: str, queue: str) -> str:
    from acemq.jobs import BlockingJobs, Jobs

    jobs = Jobs(url)
    with BlockingJobs(jobs) as plain:
        return plain.wait(
            jobs.task("price")(pid).options(queue=queue, delay=3600 if queue == "default" else 0.5).enqueue_sync()
        ).state


def total(job: JobContext) -> int:
    return sum(job.results.values())


def span_id() -> str:
    return f"{trace.get_current_span().get_span_context().span_id:x}"


def echo(text: str) -> str:
    return text


def takes_a_lock(value: Locked) -> None: ...


def returns_a_lock() -> Locked:
    return Locked("door")


def spin(note: str, with_grandchild: bool = False) -> None:
    """Hold the GIL for ever, after writing the ids of its processes."""
    others = [subprocess.Popen(["sleep", "60"]).pid] if with_grandchild else []
    Path(f"{note}.new").write_text(" ".join(map(str, [os.getpid(), *others])))
    Path(f"{note}.new").rename(note)
    re.match(r"(a+)+$", "a" * 100 + "b")


def wait_for(path: str) -> int:
    current_job().progress(50)
    while not os.path.exists(path):
        time.sleep(0.01)
    return os.getpid()


def die(how: str) -> None:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if how == "segfault beside a fork":
        multiprocessing.get_context("fork").Process(target=time.sleep, args=(60,)).start()
    if how.startswith("segfault"):
        ctypes.string_at(0)
    if how == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    os._exit(3)


def leak(megabytes: int) -> int:
    kept.append(b"x" * megabytes * 2**20)
    return os.getpid()


def charge():
    try:
        {}["card"]
    except KeyError as missing:
        raise Declined("4242", code=51) from missing


def decline(card: str):
    raise Declined(card, code=51)


def fail(how: str):
    class Local(LookupError): ...

    match how:
        case "declined":
            charge()
        case "local":
            raise Local("not here")
        case "group":
            raise ExceptionGroup("both", [ValueError("one"), Declined("1", code=5)])
        case "file":
            Path("/no/such/file").read_text()
        case "exit":
            sys.exit(2)
        case "snooze":
            return JobSnooze(timedelta(hours=1))
        case "reject":
            return Ack.reject(Declined("7", code=1))
        case "step":
            current_job().step_sync("one", pid)
        case "finish_in":
            current_job().finish_in_sync(None)
    return None


def facts(job: JobContext, size: int) -> dict:
    return {
        "id": current_job().id,
        "attempt": [job.attempt, job.max_attempts],
        "arguments": dict(job.arguments),
        "headers": dict(job.headers),
        "results": dict(job.results),
        "has_lease": job.has_lease,
        "seconds": job.deadline.timestamp() - time.time(),
    }


def talk() -> None:
    log.debug("too fine")
    log.info("order %d of %s", 7, "Ada", extra={"lock": threading.Lock(), "items": [1, 2]})
    try:
        charge()
    except Declined:
        log.exception("no money in %r", Path("till"))


def end_own_processes() -> list[int]:
    forked = multiprocessing.get_context("fork").Process(target=time.sleep, args=(60,))
    forked.start()
    forked.terminate()
    forked.join()
    started = subprocess.Popen(["sleep", "60"])
    started.terminate()
    return [forked.exitcode, started.wait()]


def prepare(name):
    kept.append(name)


def read_kept() -> list[str]:
    return kept


async def get_ledger(job: JobContext):
    rows = [os.getpid()]
    yield rows
    if "conflict" in rows:
        raise OSError(f"the commit of {job.task} is refused")


def book(entry: str, ledger: list = Depends(get_ledger)) -> int:
    ledger.append(entry)
    return ledger[0]
