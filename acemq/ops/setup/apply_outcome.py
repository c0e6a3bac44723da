"""Finds the objects that an interrupted or failed `topology apply` has created."""

from collections.abc import Sequence

import msgspec

from acemq.core.topology import Finding, Plan

MAX_NAMES = 10
"""Largest number of names in a sentence."""


class ApplyOutcome(msgspec.Struct, frozen=True):
    """State of the objects that were missing before, as a second look at the broker shows it."""

    made: tuple[str, ...]
    missing: tuple[str, ...]
    unknown: tuple[str, ...]
    """The broker does not list these. Creating them again is harmless."""

    def __str__(self) -> str:
        parts = (("created", self.made), ("not created", self.missing), ("not listed by this broker", self.unknown))
        return "; ".join(f"{state}: {_join_names(names)}" for state, names in parts if names)


def outcome_between(before: Plan, now: Plan) -> ApplyOutcome:
    """Compare two plans of the same topology. An object counts as made even if another program has made it."""
    was_missing = {_name(finding) for finding in before.findings if finding.verdict == "missing"}
    found: dict[str, list[str]] = {"made": [], "missing": [], "unknown": []}
    for finding in now.findings:
        if _name(finding) in was_missing:
            if finding.verdict == "missing":
                state = "missing"
            elif finding.kind == "binding" and finding.note:
                state = "unknown"  # Such a binding is only assumed to exist.
            else:
                state = "made"
            found[state].append(_name(finding))
    return ApplyOutcome(*map(tuple, found.values()))


def _join_names(names: Sequence[str]) -> str:
    more = f" and {len(names) - MAX_NAMES:,} more" if len(names) > MAX_NAMES else ""
    return f"{', '.join(names[:MAX_NAMES])}{more}"


def _name(finding: Finding) -> str:
    return f"{finding.kind} {finding.name}"
