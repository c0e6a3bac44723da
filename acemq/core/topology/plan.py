"""Differences between a topology and the broker: the result of `declare` and `plan`.

`DriftError` carries a plan, so this module imports nothing of acemq.
"""

from typing import Literal

import msgspec

NOT_COMPARED = "not compared"
"""Begins the note on an object that exists, and whose arguments the broker has not confirmed."""


class Finding(msgspec.Struct, frozen=True, kw_only=True):
    """State of one object on the broker, or of one argument of it."""

    verdict: Literal["present", "created", "drift", "missing"]
    kind: Literal["queue", "exchange", "binding"]
    name: str
    argument: str | None = None
    """Name of an argument that differs. Only a `drift` has this, `wanted` and `found`."""
    wanted: object = None
    found: object = None
    note: str = ""
    remedy: str = ""
    """Advice on an argument that differs, if the broker can change it."""
    fitting_call: str = ""
    """The `queue(…)` call that describes a differing queue as it is, as far as the broker tells its arguments."""

    def __str__(self) -> str:
        line = f"{self.verdict:<8} {self.kind:<9} {self.name}"
        if self.argument is not None:
            line += f": {self.argument} wanted {self.wanted!r}, found {self.found!r}"
        return f"{line} ({self.note})" if self.note else line


class Plan(msgspec.Struct, frozen=True):
    """State of each object of a topology, with advice. `str()` gives one line for each."""

    findings: tuple[Finding, ...]
    advice: tuple[str, ...] = ()
    """Risks of losing messages although every argument is as described, one sentence each."""

    @property
    def drifted(self) -> bool:
        """The broker has an object with other arguments than described. acemq never changes it."""
        return any(finding.verdict == "drift" for finding in self.findings)

    @property
    def missing(self) -> bool:
        """The broker lacks an object, and it was not created."""
        return any(finding.verdict == "missing" for finding in self.findings)

    def __str__(self) -> str:
        lines = [*map(str, self.findings), *(f"advice   {sentence}" for sentence in self.advice)]
        return "\n".join(lines) or "nothing is described"


def problem_text(finding: Finding) -> str:
    """Text of a finding in an error: a drift or a missing object."""
    what = f"{finding.kind} {finding.name if finding.kind == 'binding' else repr(finding.name)}"
    if finding.verdict == "missing":
        return f"{what} is missing ({finding.note})" if finding.note else f"{what} is missing"
    if finding.argument is None:
        return f"{what}: {finding.note}"
    if finding.remedy:
        return f"{what} has {finding.argument}={finding.found!r}, and {finding.wanted!r} is wanted; {finding.remedy}"
    return (
        f"{what} has {finding.argument}={finding.found!r}, and {finding.wanted!r} is wanted; "
        "a broker never changes it: delete it or describe it as it is"
        f"{f', with {finding.fitting_call}' if finding.fitting_call else ''}"
    )
