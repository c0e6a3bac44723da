"""Helps the page of a job to show each error once."""

from acemq.jobs.formats.step_failures import without_mark
from acemq.ops.base.wording import without_step_advice


class ShownErrors:
    """The errors that a page can refer to. The job, its step and each failed run may all have the same one."""

    def __init__(self) -> None:
        self._top: set[str] = set()
        self._last: set[str] = set()

    def at_top(self, error: str) -> str:
        """Return the job's own error, without the advice for which the page has a button."""
        self._top = self._last = _spellings_of(error)
        return without_step_advice(error)

    def once(self, error: str) -> str:
        """Return "class: text" or "reason: text", without the text if it is that of the last error or of the job."""
        kind, _, text = without_mark(error).strip().partition(": ")
        if text in self._last:
            return f"{kind}, as above"
        if text in self._top:
            self._last = self._top
            return f"{kind}, as at the top"
        self._last = _spellings_of(error)
        return error


def _spellings_of(error: str) -> set[str]:
    """The error of a job lacks its class while a step is retried, and may end with advice once the job is dead."""
    line = without_mark(error).strip()
    text = line.partition(": ")[2]
    return {line, text, text.rpartition("; ")[0]} - {""}
