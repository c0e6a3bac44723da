"""Plays the deploy of `tests/rollback.py` with real servers. As a program, it is one process of a build."""

import asyncio
import logging
import signal
import sys
import threading
import time
from contextlib import ExitStack

import msgspec

import acemq
from tests.builds import Build
from tests.crash.process import Worker
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.rollback import play_rollback
from tests.waiting import until

MAX_START_SECONDS = 120


class Plan(msgspec.Struct, frozen=True):
    record: str
    broker: str
    job_store: str
    is_new: bool


async def play_with_processes(servers, folder, *, together_seconds):
    """Return the figures. The broker and the job store must have their tables."""
    job_store = servers.urls({})["job_store"]
    with ExitStack() as stack:
        stage = Stage(servers.broker.url, job_store, folder, stack)
        async with acemq.connect(servers.broker.url) as mq:
            return await play_rollback(
                stage, mq, lambda: mq.jobs(job_store), together_seconds=together_seconds, rate=0.5
            )


class Stage:
    def __init__(self, broker, job_store, folder, stack):
        self._broker, self._job_store, self._stack = broker, job_store, stack
        self._record, self._log = str(folder / "builds"), folder / "builds.log"
        self._history = Recorder(self._record)

    async def start(self, is_new):
        process = Worker(__name__, Plan(self._record, self._broker, self._job_store, is_new), self._log)
        self._stack.callback(process.bury)
        await until(
            lambda: self._history.lines("ready", pid=process.pid) or not process.is_running, within=MAX_START_SECONDS
        )
        assert process.is_running, process.last_words()
        return process

    async def stop(self, process):
        process.terminate()
        await process.ended(within=MAX_START_SECONDS)

    def effects(self):
        return [msgspec.json.decode(each) for each in self._history.ids("effect")]

    async def reports(self):
        options = ("--url", self._broker, "--jobs", self._job_store, "--timeout", "30s", "--wide")
        command = await asyncio.create_subprocess_exec(
            sys.executable, "-m", "acemq", "overview", *options, stdout=asyncio.subprocess.PIPE
        )
        overview = (await command.communicate())[0].decode()
        subjects = {"overview": "stalled", "health of jobs": "jobs.worker", "health of steps": "quotes.priced"}
        lines = {source: [each for each in overview.splitlines() if word in each] for source, word in subjects.items()}
        return {"log": self._log.read_text()} | {source: "\n".join(found) for source, found in lines.items()}


async def serve(plan):
    record, stop = Recorder(plan.record), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)

    def note(*effect):
        record.note("effect", msgspec.json.encode((*effect, time.time())).decode())

    async with acemq.connect(plan.broker, name="builds", control="resume") as mq:
        await Build(mq, mq.jobs(plan.job_store), is_new=plan.is_new, note=note).start()
        record.note("ready")
        await stop.wait()


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(process)d %(name)s: %(message)s", level=logging.INFO)
    threading.Thread(target=end_with_stdin, daemon=True).start()
    asyncio.run(serve(msgspec.json.decode(sys.argv[1], type=Plan)))
