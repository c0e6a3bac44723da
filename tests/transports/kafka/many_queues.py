"""A service with many queues under a limit of open files. It notes each message that it has handled."""

import asyncio
import os
import resource
import subprocess
import sys
from collections import defaultdict

from acemq import App, Topology

MAX_FILES = 1_024
"""The soft limit that systemd gives a service."""


def names_of(count):
    return [f"q{number}" for number in range(count)]


def topology_of(count):
    topology = Topology()
    for name in names_of(count):
        topology = topology.queue(name, partitions=1)
    return topology


class Service:
    def __init__(self, url, path, count):
        self._path = path
        self._command = [sys.executable, "-m", __name__, url, path, str(count)]
        path.touch()

    def __enter__(self):
        self._process = subprocess.Popen(self._command)
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    @property
    def handled(self):
        """The numbers of each queue, in the order of their handling."""
        assert self._process.poll() is None
        numbers = defaultdict(list)
        for line in self._path.read_text().split("\n")[:-1]:
            queue, number = line.split()
            numbers[queue].append(int(number))
        return numbers

    def count_queues_with(self, number):
        return sum(number in each for each in self.handled.values())


async def main(url, path, count):
    resource.setrlimit(resource.RLIMIT_NOFILE, (MAX_FILES, MAX_FILES))
    notes = os.open(path, os.O_WRONLY | os.O_APPEND)

    async def handle(message):
        await asyncio.sleep(0.05)
        os.write(notes, f"{message.queue} {message.payload}\n".encode())

    app = App(url, name="shop")
    app.declare(topology_of(int(count)))
    for name in names_of(int(count)):
        app.consume(name, int, concurrency=1)(handle)
    async with app.lifespan():
        await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
