"""Checks one seed, and describes a failure so that it can be run again."""

from __future__ import annotations

from tests.simulation.checker import check
from tests.simulation.drawing import draw
from tests.simulation.memory import run
from tests.simulation.shrinking import shrink


def violations_of(scenario):
    return check(scenario, run(scenario))


def failure_of(seed):
    """Return the report on a seed that fails, with the smallest scenario that breaks the same rule. Else `None`."""
    scenario = draw(seed)
    violations = violations_of(scenario)
    if not violations:
        return None
    rule = violations[0].rule
    smallest = shrink(scenario, lambda smaller: any(each.rule == rule for each in violations_of(smaller)))
    history = run(smallest)
    lines = [
        f"Seed {seed} breaks {violations[0]}",
        f'To run it again: make simulate ARGS="--seed {seed}"',
        "",
        "The smallest scenario that still fails:",
        *_source(smallest),
        "",
        *history.timeline(),
        "",
        *map(str, check(smallest, history)),
    ]
    return "\n".join(lines)


def _source(scenario):
    yield f"Scenario({scenario.seed}, {scenario.broker!r}, processes={scenario.processes},"
    for part in ("flows", "sends", "events"):
        yield f"    {part}=("
        yield from (f"        {entry!r}," for entry in getattr(scenario, part))
        yield "    ),"
    yield ")"
