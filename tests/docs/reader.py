"""Follows a page as its reader does: saves its code, types its commands, and waits for its output."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

from tests.cli.terminal import wait_for
from tests.services import require_programs
from tests.support.waiting import LIMIT_SECONDS

BLOCK = re.compile(r"(?:<!-- from: \S+/([\w.]+)\S* -->\n\n)?```(\w+)\n(.*?)```", re.DOTALL)
READY = {"acemq run": "has started", "uvicorn": "Uvicorn running"}
"""The programs that keep running, each with the line that ends its start."""


class Reader:
    def __init__(self, folder, replacements=None):
        """`replacements` has the test's own address or port for each one that the pages name."""
        self.folder, self.replacements = folder, replacements or {}
        self.environment = os.environ | {
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "PYTHONUNBUFFERED": "1",
        }
        self.programs = {}
        self.screen = folder / "screen.log"
        self.screen.touch()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for program in READY:
            self.stop(program)

    def follow(self, page):
        for file, language, text in BLOCK.findall(page):
            if text.startswith("import database"):  # the only block that replaces a line
                shop = self.folder / file
                shop.write_text(shop.read_text().replace('app = App(name="shop")\n', text))
            elif language == "python":
                with (self.folder / file).open("a") as saved:
                    saved.write(f"{text}\n\n")
            for line in text.splitlines():
                if language == "sh":
                    self.type(line)
                elif language == "text":
                    self.see(line)

    def type(self, line):
        if self.replacements:
            line = re.sub("|".join(map(re.escape, self.replacements)), lambda found: self.replacements[found[0]], line)
        words = shlex.split(line, comments=True)
        program = next((each for each in READY if line.startswith(each)), None)
        if words[0] == "export":
            name, _, value = words[1].partition("=")
            self.environment[name] = value
        elif words[0] == "cd":
            self.folder /= words[1]
        elif program:
            self.stop(program)
            starts = self.screen.read_text().count(READY[program])
            self.programs[program] = self.start(words)
            wait_for(lambda shown: shown.count(READY[program]) > starts, READY[program], self.screen.read_text)
        elif words[0] not in ("pip", "docker"):
            strict = []
            if words[0] == "curl":
                require_programs(curl="curl")
                strict = ["--fail", "--silent", "--noproxy", "*"]
            with self.start([*words, *strict]) as command:
                assert command.wait() == 0, f"{line}\n{self.screen.read_text()}"

    def start(self, words):
        with self.screen.open("a") as screen:
            return subprocess.Popen(
                words, cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stdout=screen, stderr=screen
            )

    def stop(self, program):
        if running := self.programs.pop(program, None):
            running.terminate()
            running.wait(LIMIT_SECONDS)

    def see(self, line):
        """In a line, `…` stands for any text."""
        pattern = ".*".join(r"\s*".join(map(re.escape, part.split())) for part in line.split("…"))
        wait_for(lambda shown: bool(re.search(pattern, shown)), line, self.screen.read_text)
