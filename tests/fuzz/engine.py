"""A small coverage-guided fuzzer. It changes inputs at random, and keeps those that reach a new line or branch.

atheris has no build for Python 3.15. Unlike it, this one counts no rounds of loops and sees no compared values, so a
target must list the words of its format in `WORDS`.
"""

import sys
from collections.abc import Callable, Collection, Sequence
from random import Random
from types import CodeType
from typing import Self

MAX_INPUT_BYTES = 8192
_EDGE_BYTES = b"\x00\x01\x7f\x80\xfe\xff"


class Coverage:
    """Counts the lines and branches of some files that have run while it was entered."""

    _TOOL = 3  # Python reserves no tool for this id.
    _EVENTS = (sys.monitoring.events.LINE, sys.monitoring.events.BRANCH_LEFT, sys.monitoring.events.BRANCH_RIGHT)

    def __init__(self, files: Collection[str]) -> None:
        self._files = files
        self._reached: set[tuple[object, ...]] = set()

    def __len__(self) -> int:
        return len(self._reached)

    def __enter__(self) -> Self:
        sys.monitoring.use_tool_id(self._TOOL, "fuzz")
        for event in self._EVENTS:
            sys.monitoring.register_callback(self._TOOL, event, self._record)
        sys.monitoring.set_events(self._TOOL, sum(self._EVENTS))
        sys.monitoring.restart_events()
        return self

    def __exit__(self, *_: object) -> None:
        sys.monitoring.free_tool_id(self._TOOL)

    def _record(self, code: CodeType, *place: int) -> object:
        if code.co_filename in self._files:
            self._reached.add((code, *place))
        return sys.monitoring.DISABLE  # Each place reports once, so known code runs at its full speed.


class Fuzzer:
    def __init__(
        self, check: Callable[[bytes], object], coverage: Coverage, words: Sequence[bytes], random: Random
    ) -> None:
        self._check, self._coverage, self._words, self._random = check, coverage, words, random
        self.corpus: list[bytes] = []
        """The inputs from which new ones are made."""

    def add(self, data: bytes) -> None:
        self._check(data)
        self.corpus.append(data)

    def try_one(self) -> bytes | None:
        """Check a new input. Return it if it has reached new code."""
        data = self._known_input()
        for _ in range(self._random.choice((1, 1, 2, 3, 8))):
            data = self._changed(data)[:MAX_INPUT_BYTES]
        known = len(self._coverage)
        self._check(data)
        if len(self._coverage) == known:
            return None
        self.corpus.append(data)
        return data

    def _known_input(self) -> bytes:
        """Prefer early ones. They are the valid seeds, while most later ones end in an error."""
        return self.corpus[int(len(self.corpus) * self._random.random() ** 3)]

    def _changed(self, data: bytes) -> bytes:
        """Replace a part, which may be empty."""
        random = self._random
        start, end = self._part_of(data)
        match random.randrange(10):
            case 0:
                new = b""
            case 1:
                new = random.randbytes(end - start or 1)
            case 2:
                new = bytes(byte ^ (1 << random.randrange(8)) for byte in data[start:end])
            case 3:
                new = bytes([random.choice(_EDGE_BYTES)]) * (end - start or 1)
            case 4:
                new = str(2 ** random.choice((0, 3, 5, 8, 16, 31, 32, 63, 64)) + random.randint(-2, 1)).encode()
            case 5:
                new = data[start:end] * random.choice((2, 2, 3, 10, 300))
            case 6:
                new = str(random.randrange(random.choice((10, 100)))).encode()
            case 7 if self._words:
                new = random.choice(self._words)
            case _:
                other = self._known_input()
                new = other[slice(*self._part_of(other))]
        return data[:start] + new + data[end:]

    def _part_of(self, data: bytes) -> tuple[int, int]:
        start = self._random.randint(0, len(data))
        return start, start + self._random.choice((0, 0, 1, 1, 1, 2, 4, 8, self._random.randint(0, len(data))))
