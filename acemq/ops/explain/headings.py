"""The answer of an explanation in two sentences."""

from collections import Counter
from collections.abc import Collection, Sequence
from datetime import UTC, datetime

from acemq.ops.base.wording import counted
from acemq.ops.explain.history import Standing
from acemq.ops.explain.parts import DISCARDED_REPEAT, PartOutcome, TreePart, all_parts
from acemq.ops.processes.broker_survey import tells_of_silence

_ORDER = ("stopped", "under way", "dropped", "unknown", "done", "not reached")
_MAX_NAMES = 3
_NOUNS = ("dead letter", "duplicate", DISCARDED_REPEAT)


def heading_of(parts: Sequence[TreePart], unsearched: Collection[str], missing: Collection[str] = ()) -> Standing:
    """Work that has stopped comes before work that is under way or has ended.

    `unsearched`: notes on places that were not searched. `missing`: reasons why the tree may have further parts.
    """
    reached = [each for each in _outcomes(parts) if each.level != "not reached"]
    reached = [each for each in reached if each.state != DISCARDED_REPEAT] or reached
    if not reached:
        return Standing("unknown", "Not found, but a part was not searched" if unsearched else "No record of this id")
    level = min((each.level for each in reached), key=_ORDER.index)
    worst = [each for each in reached if each.level == level]
    latest = max([each for each in worst if each.state != "delayed"] or worst, key=_recency)
    if level == "stopped":
        others = sum(each.summary != latest.summary for each in worst)
        more = f", and stopped in {counted(others, 'other part')}" if others else ""
        return Standing("stopped", latest.summary + more, latest.at)
    doubt = _doubt(level, unsearched, missing)
    text, link = latest.summary, "and" if ", but " in latest.summary else "but"
    has_done = any(each.level == "done" for each in reached)
    if level == "done" and len(parts) == 1 and parts[0].kind == "job" and parts[0].outcome:
        text = parts[0].outcome.summary
    elif level == "done" and doubt:
        text = "No open part was found"
    elif level == "done" and len(reached) > 1:
        text = "Handled"
    elif level == "unknown" and has_done and all(each.state != "other body" for each in worst):
        start = "No end" if doubt else "Done, except that no end"
        text, link = f"{start} is recorded for {_unknown_among(parts)}", "and"
    elif latest.state == "delayed" and has_done and not doubt and all(each.level != "unknown" for each in reached):
        text = f"Done so far, with {counted(len(worst), 'part')} due later"
    if doubt:
        return Standing("unknown", f"{text}, {link} {doubt}")
    return Standing("under way" if level == "under way" else "ended", text, latest.at)


def _doubt(level: str, unsearched: Collection[str], missing: Collection[str]) -> str:
    # Processes could only tell of a halt, and work that is done has none.
    if any(level != "done" or not tells_of_silence(each) for each in unsearched):
        return "a part was not searched"
    return "parts may be missing" if missing else ""


def tally_of(parts: Sequence[TreePart]) -> str:
    """Count the parts by their states, as in "6 parts: 1 dead letter, 5 handled". A single one needs no count."""
    outcomes = sorted(_outcomes(parts), key=lambda each: _ORDER.index(each.level))
    if len(outcomes) < 2:
        return ""
    states = Counter(each.state for each in outcomes)
    counts = (counted(count, state) if state in _NOUNS else f"{count:,} {state}" for state, count in states.items())
    return f"{counted(len(outcomes), 'part')}: {', '.join(counts)}"


def _unknown_among(parts: Sequence[TreePart]) -> str:
    names = list(
        dict.fromkeys(each.name for each in all_parts(parts) if each.outcome and each.outcome.level == "unknown")
    )
    others = len(names) - _MAX_NAMES
    return ", ".join(names[:_MAX_NAMES]) + (f" and {others:,} more" if others > 0 else "")


def _outcomes(parts: Sequence[TreePart]) -> list[PartOutcome]:
    return [each.outcome for each in all_parts(parts) if each.outcome is not None]


def _recency(outcome: PartOutcome) -> tuple[bool, datetime]:
    """A held key or a halt lasts until now, so it counts as later than any dead letter."""
    return outcome.stop is not None, outcome.at or datetime.min.replace(tzinfo=UTC)
