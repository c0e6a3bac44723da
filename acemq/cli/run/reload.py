"""`--reload`: watches the files of the program. It needs the extra `reload`."""

import logging
import os
from collections.abc import Callable
from importlib import import_module
from typing import Any

from acemq.errors import MissingExtraError

log = logging.getLogger("acemq")

ONE_CHANGE_MS = 300
"""Changes within this time count as one: editors write a file in several steps."""
MAX_QUIET_MS = 600
"""Longest wait for such a pause, if the program itself keeps writing files."""


class SourceFiles:
    """The `.py` files in the current folder and below it."""

    def __init__(self) -> None:
        try:
            # The import is by name, so that type checkers need no extra.
            self._watchfiles: Any = import_module("watchfiles")
        except ModuleNotFoundError as missing:
            raise MissingExtraError("--reload", "reload") from missing
        logging.getLogger("watchfiles").setLevel(logging.WARNING)  # it logs each change as well

    async def watch(self, on_change: Callable[[], None]) -> None:
        changes = self._watchfiles.awatch(
            ".", watch_filter=self._watchfiles.PythonFilter(), step=ONE_CHANGE_MS, debounce=MAX_QUIET_MS,
            ignore_permission_denied=True,
        )  # fmt: skip
        try:
            async for changed in changes:
                names: list[str] = sorted({os.path.relpath(str(path)) for _, path in changed})  # noqa: ASYNC240
                log.info("%s changed, and the program starts again", ", ".join(names))
                on_change()
        except (OSError, RuntimeError) as error:  # There may be too many folders to watch, for example.
            log.error("changes are not noticed any more: %s", error)  # noqa: TRY400  # its traceback says no more
