"""What a job stores about the build that it needs: its version, and the note of its wait for that build."""

import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from acemq.core.builds import AWAITS_BUILD
from acemq.core.clock import utc_timestamp
from acemq.jobs.formats.headers import VERSION_HEADER
from acemq.jobs.stores.signals import RESTARTS, VERSION
from acemq.jobs.values import AttemptRecord

LEFT_JOBS = "jobs that wait for a build"
"""The target of the audit records by which the overview finds such jobs."""

_NOTE = re.compile(rf"{AWAITS_BUILD} since ([0-9T:-]+Z): (.*)", re.DOTALL)


class BuildWait(NamedTuple):
    since: datetime
    cause: str

    @property
    def note(self) -> str:
        return f"{AWAITS_BUILD} since {utc_timestamp(self.since)}: {self.cause}"

    @classmethod
    def after(cls, runs: Sequence[AttemptRecord]) -> BuildWait | None:
        """Return the wait of a job, if the last of its runs has left it for another build."""
        if runs and runs[-1].outcome == "snoozed" and (found := _NOTE.fullmatch(runs[-1].text or "")):
            return cls(datetime.fromisoformat(found[1]), found[2])
        return None


def version_of(headers: Mapping[str, str], entries: Iterable[str] = ()) -> int:
    """Return the highest version that has enqueued or run a job. A damaged one counts as missing."""
    recorded = (name.removeprefix(VERSION) for name in entries if name.startswith(VERSION) and name != RESTARTS)
    texts = (headers.get(VERSION_HEADER, ""), *recorded)
    return max((int(text) for text in texts if re.fullmatch("[0-9]{1,19}", text)), default=1)
