"""Chooses the held keys of a partition that run next.

A key whose first message has failed, or may have crashed the last owner, waits in *the line*. Its turn is a *try* of
that message, and the line has one try at a time. So slow failures cannot take all handlers, and a crash counts for one
message. After a success the key *catches up*: each turn is a page of its messages, beside the turns of other keys.
"""

from collections import OrderedDict
from heapq import heappop, heappush
from itertools import count
from math import inf

BURST_SECONDS = 10.0
"""While keys catch up, failed tries get half of the time. They may use it for this long in advance."""


class HeldTurns[K]:
    def __init__(self, at_once: int) -> None:
        self.running: set[K] = set()
        self.tried: K | None = None
        """The running key whose turn is a try."""
        self._at_once = at_once
        self._line: list[tuple[float, int, K]] = []
        self._numbers = count()
        self._places: dict[K, int] = {}
        """The number of each key's valid entry in the line. Its earlier entries are dropped when they come up."""
        self._catching_up: OrderedDict[K, None] = OrderedDict()
        self._tried_at = self._rests_until = -inf

    def line_up(self, key: K, due_at: float) -> None:
        """Set the time of a key's next try. A key that runs or catches up needs none."""
        if key in self.running or key in self._catching_up:
            return
        self._places[key] = number = next(self._numbers)
        if due_at < inf:
            heappush(self._line, (due_at, number, key))

    def catch_up(self, key: K) -> None:
        self._catching_up[key] = None

    def remove(self, key: K) -> None:
        self._places.pop(key, None)
        self._catching_up.pop(key, None)

    @property
    def next_try_at(self) -> float:
        """The time of the next try. It is infinite if none is planned, or if a turn has to end first."""
        line = self._line
        while line and self._places.get(line[0][2]) != line[0][1]:
            heappop(line)
        if not line or self.tried is not None or len(self.running) >= self._at_once:
            return inf
        return max(line[0][0], self._rests_until) if self.running or self._catching_up else line[0][0]

    def begin(self, now: float) -> K | None:
        """Return a key whose turn begins now."""
        if self.next_try_at <= now:
            self.tried = key = heappop(self._line)[2]
            self._tried_at = now
        elif self._catching_up and len(self.running) < self._at_once:
            key = next(iter(self._catching_up))
        else:
            return None
        self.remove(key)
        self.running.add(key)
        return key

    def end(self, key: K, now: float, *, has_failed: bool) -> None:
        """Without a rest after slow failures, a busy key could never catch up if it shares one handler with them."""
        self.running.remove(key)
        if key is self.tried:
            self.tried = None
            if has_failed and (self.running or self._catching_up):
                self._rests_until = max(self._rests_until, self._tried_at - BURST_SECONDS) + 2 * (now - self._tried_at)
