"""Ends the process of a worker after its time limit, even if Python would wait longer for its threads."""

import logging
import os
import sys
import threading
import time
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
        self.code: ExitCode | None = None
        """Exit code of the `App`, once it has ended. Then only functions in threads can hold the process up."""
        self._extra = timedelta()

    def within(self, limit: timedelta) -> None:
        """End the process after this time. The earliest end counts. Safe in a signal handler or a thread."""
        timer = threading.Timer(limit.total_seconds() + EXIT_SECONDS, self._end)
        timer.daemon = True
        timer.start()

    def postpone(self, extra: timedelta) -> None:
        """Give an `App` that has not ended this much more time, once."""
        self._extra = extra

    def _end(self) -> None:
        if self.code is None:
            time.sleep(self._extra.total_seconds())
        try:
            saying = threading.Thread(target=_say_why, args=(self.code is not None,), daemon=True)
            saying.start()
            saying.join(LOG_SECONDS)
        finally:
            os._exit(self.code or ExitCode.PARTLY)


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
