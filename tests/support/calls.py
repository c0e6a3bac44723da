"""Counts the calls of acemq's functions. Unlike a time, that number does not depend on the machine."""

import os
import sys

import acemq

_PACKAGE = os.path.dirname(acemq.__file__) + os.sep


class Calls:
    """Counts within its block, in the current thread. Each step of a generator or a coroutine counts, too."""

    def __init__(self, *parts):
        """`parts`: count only in the files whose paths within the package begin with one of these."""
        self._paths = tuple(_PACKAGE + each for each in parts or ("",))

    def __enter__(self):
        self.count = 0
        sys.setprofile(self._note)
        return self

    def __exit__(self, *_):
        sys.setprofile(None)

    def _note(self, frame, event, _):
        if event == "call" and frame.f_code.co_filename.startswith(self._paths):
            self.count += 1
