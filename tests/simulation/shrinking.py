"""Reduces a failing scenario to a small one that still fails."""

import time
from dataclasses import MISSING, fields, replace

MAX_SECONDS = 60
"""After this time the scenario is taken as it is. One that never ends takes long at each try."""


def shrink(scenario, fails):
    """Return a scenario for which `fails` holds, and from which no single part can be removed or simplified."""
    end = time.monotonic() + MAX_SECONDS
    while True:
        before, index = scenario, 0
        # After a success the search goes on at the same index, because the earlier candidates have just been tried.
        while index < len(candidates := list(_simpler(scenario))) and time.monotonic() < end:
            if fails(candidates[index]):
                scenario = candidates[index]
            else:
                index += 1
        if scenario == before:
            return scenario


def _simpler(scenario):
    yield from scenario.reductions()
    for part in reversed(scenario.PARTS):
        entries = getattr(scenario, part)
        for index, entry in enumerate(entries):
            for plainer in _with_one_default(entry):
                yield replace(scenario, **{part: (*entries[:index], plainer, *entries[index + 1 :])})


def _with_one_default(entry):
    for field in fields(entry):
        if field.default not in (MISSING, getattr(entry, field.name)) and field.name not in entry.NEEDED:
            yield replace(entry, **{field.name: field.default})
