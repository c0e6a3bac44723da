"""The links that stand for the next steps of the attention list and of `explain`."""

import shlex
from typing import NamedTuple

from acemq.deck.addresses import address
from acemq.ops.attention.entries import Entry, NextStep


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
