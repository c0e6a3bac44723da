"""Next steps as lines for a shell. Each has the options with which it finds the sources of the current command."""

import re
import shlex
from collections.abc import Callable, Collection
from contextlib import suppress
from contextvars import ContextVar

from acemq.cli.command import NO_AUDIT, SHARED_OPTIONS
from acemq.cli.finder import SourceFinder
from acemq.cli.options import PREFIX
from acemq.cli.programs import name_beside
from acemq.core.topology import SCHEDULE_QUEUE
from acemq.core.topology.names import lane_queues_of, ordered_queue_of
from acemq.errors import ConfigurationError
lazy from acemq.jobs.stores.registry import backend_of
lazy from acemq.ops.attention.entries import NextStep
lazy from acemq.ops.base.sources import SourceName
lazy from acemq.stores.outbox_names import outbox_names

_HINT = re.compile(r"(?<=`)acemq [^`]+(?=`)|(?:^|(?<=: ))acemq .+$")
_ANY_SOURCE = re.compile(r" --app module:app(`)(?: \(or --database URL\))?")
"""A store does not know how the command has found it, so its advice has these words in place of the options."""
_URL_OPTIONS = ("url", "database", "jobs")

AS_TYPED: ContextVar[Callable[[str], str]] = ContextVar("acemq_as_typed", default=str)
"""Rewrites a step for the program through which the user runs the commands, such as Django's `manage.py`."""


class StepWriter:
    """Writes the steps of one command. They have no password."""

    def __init__(self, finder: SourceFinder) -> None:
        self._finder = finder
        self.has_job_store = True
        """False: the database has turned out to have none, so an act cannot be audited there."""
        self.notes: list[str] = []

    def line(self, step: NextStep) -> str:
        line = self._line(step)
        return AS_TYPED.get()(line) if line.startswith("acemq ") else line

    def _line(self, step: NextStep) -> str:
        if step.command == "run":
            return self._starting_service(*step.arguments) if step.arguments else self._starting_relay()
        if step.command == "jobs work":
            return self._starting_worker(*step.arguments)
        own = [word for option in step.options.items() for word in option if word is not None]
        options = [*own, *self._sources_for(step.command, without=step.options)]
        is_like_option = any(each.startswith("-") for each in step.arguments)
        rest = (*options, "--", *step.arguments) if is_like_option else (*step.arguments, *options)
        return f"acemq {step.command} {shlex.join(rest)}".rstrip()

    def complete(self, text: str, source: SourceName | None = None) -> str:
        """Add the options to each command in a text: between backticks, or at its end after a colon.

        `source`: the one that the text is about, if the command has several.
        """

        def completed(found: re.Match[str]) -> str:
            command = next((each for each in SHARED_OPTIONS if f"{found[0]} ".startswith(f"acemq {each} ")), None)
            if command is None:
                return found[0]
            options = shlex.join(self._sources_for(command, source))
            if options and found[0].endswith(options):  # A question that is not confirmed comes again, as an error.
                return found[0]
            return AS_TYPED.get()(f"{found[0]} {options}".rstrip())

        with suppress(ConfigurationError):  # the text may be the error of an App that cannot be imported
            return _HINT.sub(completed, _ANY_SOURCE.sub(r"\1", text))
        return text

    def _sources_for(self, command: str, source: SourceName | None = None, without: Collection[str] = ()) -> list[str]:
        """`without`: options that the step has already."""
        finder = self._finder
        takes = SHARED_OPTIONS[command]
        given = {
            "app": finder.app,
            "url": finder.url if finder.url and finder.url != finder.default_url else None,
            "topology": finder.topology,
            "database": finder.database,
            "table": finder.table,
            "max_attempts": None if finder.max_attempts is None else str(finder.max_attempts),
            **(self._job_store_for(takes) if "jobs" in takes or "schema" in takes else {}),
        }
        if command.startswith("tables"):
            given = self._for_tables(source)
        elif command.startswith(("jobs", "schedules")):
            given["app"] = self._name_of_jobs()
        elif command.startswith("outbox"):
            given |= self._for_outbox()
        options = {
            name: value for name, value in given.items() if value and name in takes and f"--{name}" not in without
        }
        shown = {name: self._without_password(each) if name in _URL_OPTIONS else each for name, each in options.items()}
        return [word for name, value in shown.items() for word in (f"--{name.replace('_', '-')}", value)]

    def _for_tables(self, source: SourceName | None) -> dict[str, str | None]:
        """These commands take neither `--url` nor `--jobs`, and know only the stores of an `--app`."""
        finder = self._finder
        match source:
            case None:
                if finder.url or finder.jobs:
                    return {}
                return {"database": finder.database} if finder.database else {"app": finder.app}
            case "broker":
                return {"app": finder.app} if finder.program and not finder.url else {}
            case "job store" if finder.jobs:
                return {}
            case _:
                is_own = finder.own_jobs if source == "job store" else finder.own_outboxes
                return {"app": finder.app} if is_own else {"database": finder.database}

    def _name_of_jobs(self) -> str | None:
        """A job store of an option or a setting is not found with `--app`."""
        app = self._finder.app
        own = self._finder.own_jobs
        if not (app and own):
            return None
        return (len(own) > 1 and name_beside(app, own[0])) or app

    def _for_outbox(self) -> dict[str, str | None]:
        """Name the outbox that was read, and no other."""
        finder = self._finder
        if not (own := finder.own_outboxes):
            return {} if finder.database else {"app": None}
        # The schema is that of a job store, and would be refused as that of the outbox.
        without_audit = dict.fromkeys(NO_AUDIT if finder.schema else ())
        return {"table": outbox_names(own)[0] if len(own) > 1 else finder.table, **without_audit}

    def _job_store_for(self, takes: Collection[str]) -> dict[str, str | None]:
        finder = self._finder
        prefix = None if finder.prefix == PREFIX else finder.prefix
        if "database" in takes:
            return {"jobs": finder.jobs, "prefix": prefix, "schema": finder.schema}
        if (found := finder.job_store_url) is None or not self.has_job_store:
            return {}
        schema = finder.schema if backend_of(found.url) == "sql" else None
        return {"jobs": found.url if found.is_option else None, "prefix": prefix, "schema": schema}

    def _starting_service(self, queue: str) -> str:
        finder = self._finder
        if finder.app and finder.program and finder.url in (None, finder.default_url):
            if queue == SCHEDULE_QUEUE:
                return f"acemq run {shlex.quote(finder.app)}"
            for each in finder.program.handlers:
                is_partition = each.partitions and ordered_queue_of(queue) == each.source
                if is_partition or queue in lane_queues_of(each.source):
                    return f"acemq run {shlex.quote(finder.app)}"
        return f"start the service that consumes {queue}"

    def _starting_relay(self) -> str:
        if self._finder.app and self._finder.own_outboxes:
            return f"acemq run {shlex.quote(self._finder.app)}"
        return "start the service that relays this outbox"

    def _starting_worker(self, queue: str) -> str:
        """Return the command that starts a worker. It must name the program, which alone has the tasks."""
        finder = self._finder
        name = self._finder.app
        if not (name and finder.own_jobs):
            self._note("`acemq jobs work MODULE:NAME QUEUE` starts a worker; with --app, the step has these names.")
        elif finder.program and any(queue in each.queues for each in finder.program.workers):
            return f"acemq run {shlex.quote(name)}"
        elif name := name_beside(name, finder.own_jobs[0]) if finder.program else name:
            return f"acemq jobs work {shlex.join((name, *['--'] * queue.startswith('-'), queue))}"
        return self.complete("acemq jobs workers")

    def _without_password(self, url: str) -> str:
        """Return a placeholder for a URL that may have a password, as no pattern knows where each one ends."""
        login = url.split("://", 1)[-1].rpartition("@")[0]
        if ":" not in login and "=" not in url:
            return url
        self._note("Replace URL by the one that you gave. With --app, or a variable such as ACEMQ_URL, none is needed.")
        return "URL"

    def _note(self, note: str) -> None:
        if note not in self.notes:
            self.notes.append(note)
