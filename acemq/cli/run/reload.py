"""`acemq run --reload`: the parent starts the program again after each change. It needs the extra `reload`."""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import Iterable, Sequence
from importlib import import_module
from typing import Any

from acemq.cli.exit_codes import ExitCode
from acemq.cli.run.child import NOT_STARTED, Child, reaping
from acemq.cli.run.signals import StopSignals
from acemq.errors import MissingExtraError

log = logging.getLogger("acemq")

ONE_CHANGE_MS = 300
"""Changes within this time count as one: editors write a file in several steps."""
MAX_QUIET_MS = 600
"""Longest wait for such a pause, if the program itself keeps writing files."""


class Reloader:
    """The parent. It runs one process at a time, which ends before the next one starts."""

    def __init__(self, words: Sequence[str]) -> None:
        """`words` are those of `acemq run` for the process. Raises `MissingExtraError`."""
        try:
            self._watchfiles: Any = import_module("watchfiles")  # by name: type checkers need no extra
        except ModuleNotFoundError as missing:
            raise MissingExtraError("--reload", "reload") from missing
        logging.getLogger("watchfiles").setLevel(logging.WARNING)  # it logs each change as well
        self._words = words
        self._child: Child | None = None
        self._signals = 0
        self._is_changed = False
        self._told = asyncio.Event()
        """Set by a changed file and by a signal."""

    async def run(self, signals: StopSignals) -> int:
        """Return the exit code of the last process, after a signal."""
        loop = asyncio.get_running_loop()
        signals.react_by(lambda: loop.call_soon_threadsafe(self._stop, signals))
        async with reaping():
            return await self._run()

    async def _run(self) -> int:
        watching = asyncio.create_task(self._watch(), name="reload")
        try:
            while True:
                self._told.clear()
                self._is_changed = False
                try:
                    self._child = child = await Child.start(self._words)
                except NOT_STARTED as error:
                    code, why = int(ExitCode.ATTENTION), f"cannot be started ({error})"
                else:
                    self._stop_child()
                    code = await child.ended()
                    self._child, why = None, f"ended with code {code}"
                if self._signals:
                    return code
                if not self._is_changed:
                    log.error("the program %s, and starts again when a .py file changes", why)
                    await self._told.wait()
                    if self._signals:
                        return ExitCode.DONE
        finally:
            watching.cancel()
            await asyncio.wait((watching,))

    def _stop(self, signals: StopSignals) -> None:
        self._signals = signals.count
        self._told.set()
        self._stop_child()

    def _stop_child(self) -> None:
        if self._child is not None and (self._signals or self._is_changed):
            self._child.stop(self._signals or 2)  # after a change it gets the time of a second signal

    async def _watch(self) -> None:
        changes = self._watchfiles.awatch(
            ".", watch_filter=self._watchfiles.PythonFilter(), step=ONE_CHANGE_MS, debounce=MAX_QUIET_MS,
            ignore_permission_denied=True,
        )  # fmt: skip
        try:
            async for changed in changes:
                log.info("%s changed, and the program starts again", _names(path for _, path in changed))
                self._is_changed = True
                self._told.set()
                self._stop_child()
        except (OSError, RuntimeError) as error:  # such as too many folders to watch
            log.error("changes are not noticed any more: %s", error)  # noqa: TRY400  # its traceback says no more


def _names(paths: Iterable[str]) -> str:
    return ", ".join(sorted({os.path.relpath(path) for path in paths}))
