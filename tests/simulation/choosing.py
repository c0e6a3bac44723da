"""Chooses the fixed seeds by coverage, and writes them to `seeds.json`: `make simulate ARGS=--choose`.

Of the first seeds, it takes those that add the most `situations` and branches of acemq for their cost, until the budget
is spent. The same code gives the same seeds on every machine. Choose again after a change to what is drawn.
"""

import gc
import json
import sys
from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import acemq
from tests.simulation import situations
from tests.simulation.search import AWS, JOBS, MESSAGES, SEEDS_FILE

MAX_ROUNDS = 3_000
"""A scenario that needs more turns of the event loops is too costly for a fixed seed."""
COST_OF_A_START = 300
"""Work of a run besides its callbacks."""
REPEAT_WORTH = 0.4
"""What is covered counts this much in a further seed, as a fault may show in only some of its runs."""
ENOUGH_SEEDS = 8
"""What so many seeds cover counts no more. Otherwise the branches that each run takes would outweigh the rare ones."""
TRACED = ("engine/consuming", "patterns", "stores/sql/outbox", "jobs/worker", "jobs/schedules", "jobs/stores/memory")
"""The parts of acemq whose branches count."""
MAX_TRACED_CALLS = 40
"""Of one function in one run. Tracing all calls of a polling loop would take several times as long."""


@dataclass(frozen=True)
class Pool:
    simulations: dict
    """The number of seeds to try of each."""
    situations_of: object
    budget: int
    """In callbacks of the event loops. It keeps the fixed seeds within their time in CI."""


POOLS = {
    "messages": Pool({MESSAGES: 800, AWS: 120}, situations.of_messages, 720_000),
    "jobs": Pool({JOBS: 420}, situations.of_jobs, 370_000),
}


@dataclass(frozen=True, eq=False)
class Candidate:
    simulation: str
    seed: int
    cost: int
    covers: frozenset


@contextmanager
def traced():
    """Yield a set that receives each step from one line of acemq to the next."""
    folders = tuple(str(Path(acemq.__file__).parent / each) for each in TRACED)
    steps, calls = set(), Counter()

    def on_call(frame, event, argument):
        code = frame.f_code
        if not code.co_filename.startswith(folders):
            return None
        file, last = code.co_filename, frame.f_lineno
        calls[file, last] += 1
        if calls[file, last] > MAX_TRACED_CALLS:
            return None

        def on_line(frame, event, argument):
            nonlocal last
            steps.add(("branch", file, last, last := frame.f_lineno, event))
            return on_line

        return on_line

    sys.settrace(on_call)
    try:
        yield steps
    finally:
        sys.settrace(None)


def measure(simulation, seed, situations_of):
    """`None`: the seed is too costly."""
    scenario = simulation.draw(seed)
    with traced() as branches:
        history = simulation.run(scenario, MAX_ROUNDS)
    gc.collect()
    if any("still busy" in error for error in history.errors):
        return None
    if violations := simulation.check(scenario, history):
        print(f"--of {simulation.name} --seed {seed} breaks {violations[0]}", flush=True)
    cost = (history.cost + COST_OF_A_START) * (2 if getattr(scenario, "has_database", False) else 1)
    return Candidate(simulation.name, seed, cost, frozenset((*situations_of(scenario, history), *branches)))


def choose(candidates, budget):
    """Return the candidates that cover the most within the budget."""
    chosen, counts = [], Counter()

    def worth(candidate):
        gains = Counter()
        for each in candidate.covers:
            if counts[each] < ENOUGH_SEEDS:
                gains[counts[each]] += situations.worth_of(each)
        return sum(number * REPEAT_WORTH**count for count, number in sorted(gains.items())) / candidate.cost

    # A worth only falls, so most need not be computed again.
    worths = {each: worth(each) for each in candidates}
    while worths := {each: value for each, value in worths.items() if each.cost <= budget}:
        best = max(worths, key=worths.get)
        if (current := worth(best)) < worths[best]:
            worths[best] = current
            continue
        del worths[best]
        chosen.append(best)
        counts.update(best.covers)
        budget -= best.cost
    return chosen


def choose_again(simulations):
    """Replace the fixed seeds of these simulations, and of those that share their budget."""
    for name, pool in POOLS.items():
        if pool.simulations.keys().isdisjoint(simulations):
            continue
        tried = [(each, seed) for each, count in pool.simulations.items() for seed in range(count)]
        candidates = list(filter(None, (measure(*each, pool.situations_of) for each in tried)))
        chosen = choose(candidates, pool.budget)
        seeds = json.loads(SEEDS_FILE.read_text())
        for simulation in pool.simulations:
            seeds[simulation.name] = sorted(each.seed for each in chosen if each.simulation == simulation.name)
        SEEDS_FILE.write_text("{\n" + ",\n".join(f'  "{key}": {value}' for key, value in seeds.items()) + "\n}\n")
        covered, met = (len(set().union(*(each.covers for each in group))) for group in (chosen, candidates))
        print(f"{name}: {len(chosen)} of {len(candidates):,} seeds meet {covered:,} of {met:,} situations")
