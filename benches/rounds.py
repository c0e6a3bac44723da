"""Runs every candidate of every measure once a round, so that a slow minute affects all of them alike."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import msgspec

from benches.bursts import Burst, figures_of
from benches.running import Figures, RunFailed


@dataclass(frozen=True, kw_only=True)
class Measure:
    """One thing to measure, and its candidates: each call is a run in a fresh process."""

    name: str
    candidates: Mapping[str, Callable[[], Figures]]
    most_rounds: int | None = None
    """Fewer rounds, for a measure that takes long and varies little."""

    def run_round(self, number: int) -> Iterator[tuple[str, Figures | RunFailed]]:
        if self.most_rounds is not None and number >= self.most_rounds:
            return
        for name in _rotated(self.candidates, number):
            try:
                yield name, self.candidates[name]()
            except RunFailed as failure:
                yield name, failure


@dataclass(frozen=True, kw_only=True)
class BurstMeasure:
    """A measure whose candidates take turns several times in a round: each call is a burst."""

    name: str
    candidates: Mapping[str, Callable[[], Burst]]
    bursts: int
    """Bursts of each candidate in a round."""

    def run_round(self, number: int) -> Iterator[tuple[str, Figures | RunFailed]]:
        done: dict[str, list[Burst]] = {name: [] for name in self.candidates}
        for turn in range(self.bursts):
            for name in _rotated(done, number * self.bursts + turn):
                try:
                    done[name].append(self.candidates[name]())
                except RunFailed as failure:
                    del done[name]
                    yield name, failure
        for name, bursts in done.items():
            yield name, figures_of(bursts)


def _rotated(names: Iterable[str], turn: int) -> deque[str]:
    """Let another candidate begin in each turn."""
    rotated = deque(names)
    rotated.rotate(-turn)
    return rotated


class Run(msgspec.Struct, frozen=True):
    measure: str
    candidate: str
    round: int
    figures: Figures


def run_rounds(measures: Sequence[Measure | BurstMeasure], rounds: int, say: Callable[[str], None]) -> Iterator[Run]:
    """Yield each run when it ends. A failed run is reported through `say` and left out."""
    for number in range(rounds):
        for measure in measures:
            for name, figures in measure.run_round(number):
                if isinstance(figures, RunFailed):
                    say(f"round {number + 1}, {measure.name}, {name}: FAILED, {figures}")
                    continue
                shown = ", ".join(f"{figure} {value:,g}" for figure, value in figures.items())
                say(f"round {number + 1}, {measure.name}, {name}: {shown}")
                yield Run(measure.name, name, number, figures)
