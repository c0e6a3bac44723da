"""Programs of the last release and of this one share a database or a broker, as they do during a deploy."""

import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

from tests.released import THIS_VERSION
from tests.released.program import MESSAGES
from tests.support.tiers import in_ci
from tests.support.waiting import until

PROGRAM = Path(__file__).with_name("program.py")
BROKERS = ("sqlite", "postgresql", "mariadb", "redis", "rabbitmq")
CASES = [*in_ci(*((each, "old") for each in BROKERS)), *((each, "new") for each in BROKERS)]


@pytest.fixture
def url(request, tmp_path):
    match request.param:
        case "sqlite":
            return f"sqlite:///{tmp_path / 'messages.db'}"
        case "postgresql":
            return f"{request.getfixturevalue('postgres_url')}?create_schema=true"
        case "mariadb":
            return f"{request.getfixturevalue('mariadb_url')}?create_schema=true"
        case "redis":
            return request.getfixturevalue("redis_url")
        case _:
            return request.getfixturevalue("start_rabbitmq")().url


class Program:
    """`program.py` under one of the two versions."""

    def __init__(self, folder, output, url, name):
        shutil.copy(PROGRAM, folder)
        self.output = output / name
        with self.output.open("w") as written:
            command = [sys.executable, "-c", f"import program, asyncio; asyncio.run(program.main({url!r}, {name!r}))"]
            self.process = subprocess.Popen(command, cwd=folder, stdin=subprocess.PIPE, stdout=written, text=True)

    def lines(self):
        return self.output.read_text().splitlines()

    async def ready(self):
        await until(lambda: "ready" in self.lines() or self.process.poll() is not None)
        assert self.process.poll() is None

    def go(self):
        self.process.stdin.write("go\n")
        self.process.stdin.flush()

    def end(self):
        self.process.stdin.close()
        return self.process.wait(timeout=30)


@pytest.mark.full
@pytest.mark.parametrize(("url", "first"), CASES, indirect=["url"])
async def test_both_versions_handle_each_others_messages_once(url, released, tmp_path, first):
    this = tmp_path / "this"
    this.mkdir()
    (this / "acemq").symlink_to(THIS_VERSION / "acemq")
    folders = {"old": released, "new": this}
    programs = []
    try:
        for name in sorted(folders, key=first.__ne__):  # the first one makes the tables or queues
            programs.append(Program(folders[name], tmp_path, url, name))
            await programs[-1].ready()
        for program in programs:
            program.go()

        def handled():
            return [line for program in programs for line in program.lines() if line != "ready"]

        await until(lambda: len(handled()) >= 4 * MESSAGES)
    finally:
        codes = [program.end() for program in programs]

    assert codes == [0, 0]
    expected = {f"{name}-{how}-{n} 2" for name in folders for how in ("published", "sent") for n in range(MESSAGES)}
    assert Counter(handled()) == Counter(expected)
