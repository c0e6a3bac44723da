"""A program that forks, ends, or ends its loops while its jobs are open. Its arguments are a scenario and a URL."""

import asyncio
import gc
import multiprocessing
import os
import sys
import threading
import time
import warnings
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from datetime import timedelta

from acemq import DbJobStore, LoopError, MemoryJobStore
from acemq.jobs import BlockingJobs, Jobs, Place

warnings.filterwarnings("ignore", "This process .* is multi-threaded")
LIMIT = timedelta(seconds=30)

scenario, url = sys.argv[1:]
if url == "memory":
    jobs = Jobs(MemoryJobStore())
else:
    jobs = Jobs(url if url.startswith("redis") else DbJobStore(url, create_schema=True))
plain, has_begun = BlockingJobs(jobs), threading.Event()


@jobs.task("take")
def take() -> None: ...


def enqueue_in_child() -> str:
    gc.collect()
    return asyncio.run(take.enqueue()).id


@jobs.task("fan-out", keep_result=timedelta(hours=1))
async def fan_out() -> str:
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
        return await asyncio.wrap_future(pool.submit(enqueue_in_child))


@jobs.task("slow")
async def slow() -> None:
    has_begun.set()
    await asyncio.sleep(0.5)  # the program ends meanwhile
    await asyncio.to_thread(print, end="")  # fails once Python has closed its thread pools


def makes_a_loop_for_each_call() -> None:
    with ThreadPoolExecutor(4) as threads:
        ids = list(threads.map(lambda _: asyncio.run(take.enqueue()).id, range(40)))
    stored = [job.id for job in asyncio.run(jobs.read.page(Place.ACTIVE)).rows]
    asyncio.run(jobs.close())
    print(sorted(stored) == sorted(ids))


def forks_in_a_job() -> None:
    """Each child must leave the parent's worker and connections alone, also at a normal end."""
    plain.run(lambda jobs: jobs.work("default"))
    print(plain.wait(take.handle(plain.result(plain.enqueue(fan_out), LIMIT)), LIMIT).state, flush=True)
    if os.fork() == 0:
        print(plain.wait(plain.enqueue(take), LIMIT).state)
        plain.close()
        return
    os.wait()
    print(plain.wait(plain.enqueue(take), LIMIT).state)


def outlives_its_parent() -> None:
    plain.enqueue(take)
    child_is_open, parent_has_closed = os.pipe(), os.pipe()
    if os.fork():
        os.read(child_is_open[0], 1)
        plain.close()
        os.write(parent_has_closed[1], b".")
        os.wait()
        return
    try:
        plain.enqueue(take)
    except LoopError as error:
        print(error)
        return
    finally:
        os.write(child_is_open[1], b".")
    os.read(parent_has_closed[0], 1)
    print(plain.enqueue(take).id, flush=True)
    os._exit(0)


def forks_in_a_row() -> None:
    """As a pool of processes does. No other thread gets a turn between the forks."""
    plain.get(plain.enqueue(take).id)
    sys.setswitchinterval(60)
    began, children = time.monotonic(), 10
    for _ in range(children):
        if os.fork() == 0:
            os._exit(0)
    print(time.monotonic() - began)
    for _ in range(children):
        os.wait()
    plain.enqueue(take)


def ends_during_a_job() -> None:
    plain.run(lambda jobs: jobs.work("default"))
    print(plain.enqueue(slow).id)
    has_begun.wait(30)


def goes_on_in_a_thread() -> None:
    def serve() -> None:
        threading.main_thread().join()
        handle = plain.enqueue(take)
        plain.wait(handle, LIMIT)
        print(handle.id)

    plain.run(lambda jobs: jobs.work("default"))
    threading.Thread(target=serve).start()


globals()[scenario]()
