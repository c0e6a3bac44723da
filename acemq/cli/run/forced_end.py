"""Ends the process of a worker after its time limit, even if Python would wait longer for its threads."""

from __future__ import annotations

import logging
import os
import sys
import threading
from datetime import timedelta

from acemq.cli.exit_codes import ExitCode
from acemq.cli.logs import set_up_logging

log = logging.getLogger("acemq")

EXIT_SECONDS = 0.3
"""Seconds after the time limit in which Python may still exit by itself."""
LOG_SECONDS = 0.5
"""Seconds to wait for the last log line. Logging itself may be blocked."""


class ForcedEnd:
    """A thread that ends the process, even if the event loop is blocked or functions still run in threads."""

    def __init__(self) -> None:
        self._latest: threading.Timer | None = None

    def within(self, limit: timedelta, code: ExitCode = ExitCode.PARTLY, *, has_run: bool = False) -> None:
        """End the process after this time. The latest call counts. It may come from a signal handler or a thread.

        `has_run`: the `App` has ended, and only functions in threads can hold the process up.
        """

        def end() -> None:
            if timer is not self._latest:
                return
            try:
                saying = threading.Thread(target=_say_why, args=(has_run,), daemon=True)
                saying.start()
                saying.join(LOG_SECONDS)
            finally:
                os._exit(code or ExitCode.PARTLY)

        self._latest = timer = threading.Timer(limit.total_seconds() + EXIT_SECONDS, end)
        timer.daemon = True
        timer.start()


def _say_why(has_run: bool) -> None:
    set_up_logging(None)  # normally set up after the import, which may not have ended
    frame = sys._current_frames().get(threading.main_thread().ident or 0)  # pyright: ignore[reportPrivateUsage]
    if has_run or frame is None:
        log.warning("the process ends, though functions still run in threads")
    else:
        place = f"{frame.f_code.co_name!r} ({frame.f_code.co_filename}:{frame.f_lineno})"
        log.error("the process is ended, because its main thread is blocked in %s", place)
    logging.shutdown()
    for stream in (sys.stdout, sys.stderr):
        stream.flush()
