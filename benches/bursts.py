"""Clients that stay for a whole suite, and work in bursts of about a second.

The speed of a shared machine changes within seconds. Candidates that take turns this often meet the same changes.
"""

import asyncio
import select
import signal
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, suppress

import msgspec

from benches.running import ROOT, Figures, RunFailed, Task, cpu_of_server, percentiles, python_client

_START_SECONDS = 60
_STOP_SECONDS = 10
_SETTLE_SECONDS = 0.2
"""A client finishes the work behind its last message before it is frozen, or its next burst would pay for it."""


class Burst(msgspec.Struct, frozen=True, kw_only=True):
    """The measurements of one burst. All times are seconds."""

    messages: int
    seconds: float
    cpu: float
    database_cpu: float = 0
    broker_cpu: float = 0
    latencies: tuple[float, ...] = ()


def figures_of(bursts: Sequence[Burst]) -> Figures:
    """Return the figures of the bursts as if they were one run, so that work which only some of them do counts too."""
    messages = sum(each.messages for each in bursts)
    client = sum(each.cpu for each in bursts)
    database = sum(each.database_cpu for each in bursts)
    broker = sum(each.broker_cpu for each in bursts)
    seconds = {"cpu": client, "database_cpu": database, "broker_cpu": broker, "total_cpu": client + database + broker}
    latencies = [latency for each in bursts for latency in each.latencies]
    return {
        "rate": round(messages / sum(each.seconds for each in bursts), 1),
        "messages": messages,
        **{f"{name}_per_10k": round(value / messages * 10_000, 4) for name, value in seconds.items()},
        **(percentiles(latencies) if latencies else {}),
    }


class ResidentClient:
    """The process of one candidate. It starts with its first burst, and is idle between its bursts."""

    def __init__(self, module: str, task: Task, *, is_frozen_when_idle: bool = False) -> None:
        self._module = module
        self._task = task
        self._is_frozen_when_idle = is_frozen_when_idle
        self._process: subprocess.Popen[bytes] | None = None

    def burst(self, count: int, rate: float = 0) -> Burst:
        """Let it work on `count` messages. With `rate`, it sends that many a second."""
        if self._process is None:
            command = python_client(self._module, self._task)
            self._process = subprocess.Popen(
                command, bufsize=0, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE
            )
            self.burst(count)  # This opens the connections, and fills the caches of statements and plans.
        process = self._process
        assert process.stdin is not None
        assert process.stdout is not None
        process.send_signal(signal.SIGCONT)
        with suppress(BrokenPipeError):  # The end of its output is reported below.
            process.stdin.write(
                msgspec.json.encode(msgspec.structs.replace(self._task, count=count, rate=rate)) + b"\n"
            )
        patience = self._task.limit + _START_SECONDS
        if not select.select([process.stdout], [], [], patience)[0]:
            process.kill()
            raise RunFailed(f"no figures within {patience:g} s")
        if not (line := process.stdout.readline()):
            raise RunFailed(f"ended with {process.wait()}")
        if self._is_frozen_when_idle:
            time.sleep(_SETTLE_SECONDS)
            process.send_signal(signal.SIGSTOP)
        return msgspec.json.decode(line, type=Burst)

    def close(self) -> None:
        if self._process is not None:
            with self._process as process:
                process.send_signal(signal.SIGCONT)
                try:
                    process.communicate(timeout=_STOP_SECONDS)
                except subprocess.TimeoutExpired:
                    process.kill()


# In the client

type RunBurst = Callable[[Task], Awaitable[Burst]]


class Stopwatch:
    """Measures a burst from now on. The time that it takes to read the servers' clocks is left out."""

    def __init__(self, task: Task) -> None:
        self._task = task
        self._database_cpu = cpu_of_server(task.database_pid)
        self._broker_cpu = cpu_of_server(task.broker_pid)
        self._cpu = time.process_time()
        self._began = time.perf_counter()

    def stop(self, messages: int) -> Burst:
        return Burst(
            messages=messages,
            seconds=time.perf_counter() - self._began,
            cpu=time.process_time() - self._cpu,
            database_cpu=cpu_of_server(self._task.database_pid) - self._database_cpu,
            broker_cpu=cpu_of_server(self._task.broker_pid) - self._broker_cpu,
        )


def serve_bursts(jobs: Mapping[str, Callable[[Task], AbstractAsyncContextManager[RunBurst]]]) -> None:
    """Open the job of the first command-line argument. Then run a burst for each line of the input, and print it."""
    task = msgspec.json.decode(sys.argv[1], type=Task)

    async def main() -> None:
        async with jobs[task.job](task) as run:
            while line := await asyncio.to_thread(sys.stdin.readline):
                async with asyncio.timeout(task.limit):
                    burst = await run(msgspec.json.decode(line, type=Task))
                print(msgspec.json.encode(burst).decode(), flush=True)

    asyncio.run(main())
