"""The record of which parts have passed at the present commit. It lies outside of git."""

import hashlib
import json
import subprocess
from pathlib import Path
from typing import TypedDict


class Result(TypedDict):
    commit: str
    has_passed: bool
    seconds: int


class Record:
    def __init__(self, checkout: Path) -> None:
        self._checkout = checkout
        self.folder = checkout / "build" / "test-full"
        self._file = self.folder / "results.json"

    def commit(self) -> str:
        """Return the commit of the checkout. Uncommitted changes add their hash, so that each edit begins anew."""
        commit = self._git("rev-parse", "--short=8", "HEAD").decode().strip()
        changes = self._git("diff", "--binary", "HEAD")
        for name in self._git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0")[:-1]:
            changes += name + (self._checkout / name.decode()).read_bytes()
        return f"{commit}+{hashlib.sha256(changes).hexdigest()[:8]}" if changes else commit

    def results(self) -> dict[str, Result]:
        """Return the last result of each part, at whichever commit."""
        return json.loads(self._file.read_text()) if self._file.exists() else {}

    def has_passed(self, part: str) -> bool:
        result = self.results().get(part)
        return result is not None and result["has_passed"] and result["commit"] == self.commit()

    def add(self, part: str, result: Result) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        written = self._file.with_suffix(".new")
        written.write_text(json.dumps(self.results() | {part: result}, indent=1))
        written.replace(self._file)

    def _git(self, *arguments: str) -> bytes:
        return subprocess.check_output(["git", *arguments], cwd=self._checkout)
