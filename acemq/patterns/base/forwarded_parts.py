"""Numbers the parts that one run of a handler forwards, so that a repeated run gives each the same id."""

from __future__ import annotations

import heapq
from collections import Counter, defaultdict
from collections.abc import Generator, Hashable
from contextlib import contextmanager


class ForwardedParts:
    def __init__(self) -> None:
        self._highest = Counter[Hashable]()
        self._returned = defaultdict[Hashable, list[int]](list)

    @contextmanager
    def numbering(self, hop: Hashable) -> Generator[int]:
        """Give the next part of a hop its number, from 1. If the block raises, its next try gets that number again."""
        if returned := self._returned[hop]:
            number = heapq.heappop(returned)
        else:
            number = self._highest[hop] = self._highest[hop] + 1
        try:
            yield number
        except BaseException:
            heapq.heappush(returned, number)
            raise
