"""Functions for tasks with `soft_timeout=`, and hooks for the start of a child. Child processes import this module."""

import logging
import os
import re
import socket
import time
from contextlib import suppress
from pathlib import Path
from typing import Annotated

from acemq import Depends, MemoryJobStore, SoftTimeoutError
from acemq.jobs import Jobs, current_job

log = logging.getLogger("shop")
starts = []


@Jobs(MemoryJobStore()).task("nap")
def nap():
    time.sleep(600)


def read_socket():
    one, other = socket.socketpair()
    with one, other:
        one.recv(1)


def swallow_errors():
    while True:
        with suppress(Exception):
            time.sleep(600)


BUSY = {
    "sleep": lambda: time.sleep(600),
    "socket": read_socket,
    "regex": lambda: re.match(r"(a+)+$", "a" * 100 + "b"),
    "except Exception": swallow_errors,
    "another task": nap,
}


def clean_up(how: str) -> int:
    try:
        BUSY[how]()
    except SoftTimeoutError:
        current_job().progress(99)
        return os.getpid()
    return 0


def give_up() -> None:
    time.sleep(600)


def ignore() -> None:
    with suppress(SoftTimeoutError):
        time.sleep(600)
    log.warning("I go on")
    time.sleep(600)


def pid() -> int:
    return os.getpid()


class SlowText:
    """Keeps the child in one place until the test lets it go on."""

    def __init__(self, note):
        self.note = note

    def __str__(self):
        Path(f"{self.note}.began").touch()
        while not Path(self.note).exists():
            time.sleep(0.01)
        return "whole"


def in_a_log_line(note: str) -> str:
    try:
        log.warning("the line is %s", SlowText(note)), time.sleep(600)
    except SoftTimeoutError:
        return "interrupted"
    return "not interrupted"


def slow_start():
    str(SlowText(current_job().arguments["note"]))
    log.warning("the line is whole")


def slow_end():
    yield
    slow_start()


def before_the_function(note: str, _: Annotated[None, Depends(slow_start)]) -> str:
    time.sleep(600)
    return "not interrupted"


def after_the_function(note: str, _: Annotated[None, Depends(slow_end)]) -> str:
    return "returned"


def on_start():
    logging.getLogger("shop").addHandler(logging.NullHandler())
    logging.getLogger("shop").propagate = False
    starts.append(os.getpid())


def read_starts() -> list[int]:
    log.warning("after the hook")
    return starts


def fail_at_start():
    raise ConnectionError("no licence server")
