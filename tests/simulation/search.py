"""Checks one seed, and describes a failure so that it can be run again."""

import json
from collections.abc import Callable
from dataclasses import dataclass, fields
from pathlib import Path

from tests.simulation import checker, drawing, memory
from tests.simulation.jobs import checker as jobs_checker
from tests.simulation.jobs import drawing as jobs_drawing
from tests.simulation.jobs import runner as jobs_runner
from tests.simulation.shrinking import shrink

SEEDS_FILE = Path(__file__).with_name("seeds.json")
MAX_ROUNDS_OF_FIXED_SEEDS = 8_000


@dataclass(frozen=True)
class Simulation:
    name: str
    draw: Callable
    run: Callable
    check: Callable

    @property
    def fixed_seeds(self):
        """The seeds that `choosing` has selected for `make test`."""
        return json.loads(SEEDS_FILE.read_text())[self.name]

    def violations_of(self, scenario):
        return self.check(scenario, self.run(scenario))

    def violations_of_short(self, scenario):
        """For the scenario of a fixed seed. A fault that makes it endless is then found in seconds."""
        return self.check(scenario, self.run(scenario, MAX_ROUNDS_OF_FIXED_SEEDS))

    def failure_of(self, seed):
        """Return the report on a seed that fails, with the smallest scenario that breaks the same rule. Else `None`."""
        scenario = self.draw(seed)
        violations = self.violations_of(scenario)
        if not violations:
            return None
        rule = violations[0].rule
        smallest = shrink(scenario, lambda smaller: any(each.rule == rule for each in self.violations_of(smaller)))
        history = self.run(smallest)
        lines = [
            f"Seed {seed} breaks {violations[0]}",
            f'To run it again: make simulate ARGS="--of {self.name} --seed {seed}"',
            "",
            "The smallest scenario that still fails:",
            *_source(smallest),
            "",
            *history.timeline(),
            "",
            *map(str, self.check(smallest, history)),
        ]
        return "\n".join(lines)


MESSAGES = Simulation("messages", drawing.draw, memory.run, checker.check)
AWS = Simulation("aws", drawing.draw_for_aws, memory.run, checker.check)
JOBS = Simulation("jobs", jobs_drawing.draw, jobs_runner.run, jobs_checker.check)


def _source(scenario):
    settings = [each.name for each in fields(scenario) if each.name not in scenario.PARTS]
    yield f"Scenario({', '.join(f'{name}={getattr(scenario, name)!r}' for name in settings)},"
    for part in scenario.PARTS:
        yield f"    {part}=("
        yield from (f"        {entry!r}," for entry in getattr(scenario, part))
        yield "    ),"
    yield ")"
