"""The pages and the repairs to which the parts of a tree lead. Each act leads back to the tree."""

from collections.abc import Iterator
from typing import Literal, NamedTuple

from acemq.deck.access import Operator
from acemq.deck.addresses import address, packed
from acemq.deck.next_steps import link_of
from acemq.ops.attention.entries import NextStep
from acemq.ops.explain import Explanation, TreePart
from acemq.ops.explain.parts import PartOutcome, all_parts


class Repair(NamedTuple):
    text: str
    to: str
    kind: Literal["link", "preview", "post"]
    is_main: bool = False
    """A view has one filled button."""


class Repairs:
    """Parts that wait for one cause, such as the messages behind a held key, have its repair once."""

    def __init__(self, found: Explanation, operator: Operator) -> None:
        self._id = found.id
        self._operator = operator
        self._by_part: dict[int, list[Repair]] = {}
        offered = list[tuple[str | None, NextStep]]()
        has_main = False
        for part in sorted(all_parts(found.parts), key=lambda each: not (each.outcome and each.outcome.stop)):
            outcome = part.outcome
            if outcome is None or outcome.level == "done" or outcome.next_step is None:
                continue
            if (part.service, outcome.next_step) in offered:
                continue
            offered.append((part.service, outcome.next_step))
            repairs = self._by_part[id(part)] = list(self._repairs(outcome, outcome.next_step))
            if repairs and repairs[0].kind != "link" and not has_main:
                repairs[0] = repairs[0]._replace(is_main=True)
                has_main = True

    def of(self, part: TreePart) -> list[Repair]:
        return self._by_part.get(id(part), [])

    def _repairs(self, outcome: PartOutcome, step: NextStep) -> Iterator[Repair]:
        page = link_of(step)
        if page is not None and outcome.state == "in outbox":
            page = page._replace(text="See the retired record")
        if self._operator.may("operate") and page is not None:
            yield from self._acts(outcome, step)
        if page is not None and page.to is not None:
            yield Repair(page.text, page.to, "link")

    def _acts(self, outcome: PartOutcome, step: NextStep) -> Iterator[Repair]:
        """A parked message would be parked again, and only the page of a dead job knows which repair fits."""

        def act(name: str, **target: object) -> str:
            return address("acts", name, **target, explain=packed(self._id))

        if outcome.state == "dead letter":
            source, letter = step.arguments
            yield Repair("Replay…", act("replay-messages", source=source, id=packed(letter)), "preview")
        elif outcome.state == "retired":
            yield Repair("Release…", act("release-records", id=packed(step.arguments[0])), "preview")
        elif (stop := outcome.stop) is not None and stop.has_process:
            target = {"queue": stop.queue, "partition": stop.partition, "message": packed(stop.message_id)}
            if "--force" in step.options:
                yield Repair("Force the backlog…", act("force-backlog", **target), "preview")
            elif outcome.state == "held":
                yield Repair("Resume the key", act("resume-key", **target), "post")
            elif outcome.state == "halted":
                yield Repair(f"Resume partition {stop.partition}", act("resume-partition", **target), "post")


def page_of(part: TreePart, explained: str) -> str | None:
    """Return the page of a job or a failed message. Any other message has its own tree."""
    if part.kind == "job":
        return address("jobs", part.id)
    step = None if part.outcome is None or part.outcome.state == "in outbox" else part.outcome.next_step
    if step and step.command in ("dlq show", "outbox retired") and (page := link_of(step)):
        return page.to
    return None if part.id == explained or part.kind in ("step", "subscriber") else address("explain", part.id)
