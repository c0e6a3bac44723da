"""The links that stand for the next steps of the attention list and of `explain`."""

import shlex
from collections.abc import Iterator
from typing import Literal, NamedTuple

from acemq.deck.access import Operator
from acemq.deck.addresses import address, packed
from acemq.ops.attention.entries import Entry, NextStep
from acemq.ops.explain import Explanation, TreePart
from acemq.ops.explain.parts import PartOutcome, all_parts


class StepLink(NamedTuple):
    text: str
    to: str | None
    """`None`: the text is a command."""


def step_of(entry: Entry) -> StepLink:
    step = entry.next_step
    subject = entry.subject
    match entry.source, entry.what:
        case "outbox", _ if "--table" in step.options:
            return _command_with_app(step)
        case "job store", _ if step.command == "overview":
            return _command_with_app(step)
        case _, "no answer":
            return _command_with_app(step)
        case _, "blocked":
            return StepLink("See the queues", "#queues")
        case "outbox", what:
            return StepLink("Review the records" if what == "retired" else "See the outbox", "outbox")
        case _, "halted" if step.command == "streams resume":
            return StepLink("See the reader", address("queues", "broker", subject))
        case _, "halted":
            return StepLink("See the halt", address("queues", "ordered", subject))
        case _, "held":
            return StepLink("See the held keys", address("queues", "ordered", subject))
        case _, "dead letters":
            return StepLink("See the causes", address("dead", source=subject))
        case _, "stalled":
            return StepLink("See the job", address("jobs", subject))
        case _, "half done":
            return StepLink("See the saga", address("jobs", subject))
        case _, "dead jobs":
            selected = {name.removeprefix("--"): value for name, value in step.options.items()}
            return StepLink("Review the jobs", address("dead", **selected))
        case _, "schedule unserved" | "missed":
            return StepLink("See the schedule", address("schedules", subject))
        case _, "breaker open":
            return StepLink("See the breaker", "workers#breakers")
        case _, "unhealthy":
            return StepLink("See the process", "workers#processes")
        case "job store", "failing" | "unknown" if step.command == "jobs ls":
            selected = {name.removeprefix("--"): value or "1" for name, value in step.options.items()}
            return StepLink("See the retrying jobs", address("jobs", **selected))
        case _, "unknown" if not subject and step.command == "queues":
            return StepLink("See the queues", "#queues")
        case _, "unknown" if not subject:
            return StepLink("See what has answered", "workers")
        case "broker", "unserved":
            return StepLink("Start its service", address("queues", "broker", subject))
        case source, _:
            return StepLink("See the queue", address("queues", "broker" if source == "broker" else "jobs", subject))


def _command_with_app(step: NextStep) -> StepLink:
    """No page helps with a silent source, or with any but the first of several outboxes or job stores."""
    return StepLink(command_of(step), None)


def command_of(step: NextStep) -> str:
    options = {**step.options, "--app": step.options.get("--app", "MODULE:NAME")}
    words = [word for option in options.items() for word in option if word is not None]
    return f"acemq {step.command} {shlex.join([*step.arguments, *words])}"


def link_of(step: NextStep) -> StepLink | None:
    """Return the link for a next step of `explain`."""
    match step.command:
        case "jobs show" | "jobs requeue":
            return StepLink("See the job", address("jobs", *step.arguments))
        case "explain":
            return StepLink("See the tree of the new id", address("explain", *step.arguments))
        case "dlq show":
            return StepLink("See the message", address("dead", *step.arguments))
        case "outbox retired" if "--table" in step.options:
            return None
        case "outbox retired":
            return StepLink("See the record", address("outbox", *step.arguments))
        case "ordered ls":
            return StepLink("See the ordered queues", "#queues")
        case "ordered resume" if "--message" in step.options:
            return StepLink("See the held key", address("queues", "ordered", step.arguments[0]))
        case "ordered resume":
            return StepLink("See the halt", address("queues", "ordered", step.arguments[0]))
        case _:
            return None


def section_of(entry: Entry) -> str:
    """Return the path of the view in the navigation under which the entry is counted."""
    first = (step_of(entry).to or "").partition("?")[0].partition("#")[0].partition("/")[0]
    return "" if first == "queues" else first


# The pages and repairs to which the parts of a tree lead


class Repair(NamedTuple):
    text: str
    to: str
    kind: Literal["link", "preview", "post"]
    is_main: bool = False
    """A view has one filled button."""


class Repairs:
    """The repairs that a tree offers. Each act leads back to the tree.

    Parts that wait for one cause, such as the messages behind a held key, have its repair once.
    """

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
