"""Marks the cases of a test for the tiers that `tests/README.md` explains."""

from collections.abc import Iterable

import pytest


def full_after(count: int, cases: Iterable[object]) -> list[object]:
    """Return parameters of which `make test` runs only the first `count`. A tuple has the values of several names."""
    cases = list(cases)
    return [*cases[:count], *(_marked(each, pytest.mark.full) for each in cases[count:])]


def in_ci(*cases: object) -> list[object]:
    """Return parameters that CI runs, even if `make test` leaves them out."""
    return [_marked(each, pytest.mark.ci) for each in cases]


def _marked(case: object, marker: pytest.MarkDecorator) -> object:
    if isinstance(case, type(pytest.param())):
        return pytest.param(*case.values, id=case.id, marks=[*case.marks, marker])
    values = case if isinstance(case, tuple) else (case,)
    return pytest.param(*values, marks=marker)
