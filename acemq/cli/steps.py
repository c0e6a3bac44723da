"""Next steps as lines for a shell. Each has the options with which it finds the sources of the current command."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection
from contextlib import suppress
from typing import TYPE_CHECKING

from acemq.cli.command import SHARED_OPTIONS
from acemq.cli.finder import SourceFinder
from acemq.cli.options import OUTBOX_TABLE, PREFIX
from acemq.cli.programs import name_beside
from acemq.core.topology.names import lane_queues_of, ordered_queue_of
from acemq.errors import ConfigurationError
from acemq.jobs.stores.registry import backend_of
from acemq.stores import MAX_ATTEMPTS

if TYPE_CHECKING:
    from acemq.ops.attention.entries import NextStep

_HINT = re.compile(r"(?<=`)acemq [^`]+(?=`)|(?:^|(?<=: ))acemq .+$")
_PASSWORDS = (
    re.compile(r"(//[^/:\s]*:)\S*(?=@)"),
    re.compile(r"(?i)([?&][\w.-]*(?:password|secret|token)[\w.-]*=)[^&]*"),
)


class StepWriter:
    """Writes the steps of one command. They have no password."""

    def __init__(self, finder: SourceFinder) -> None:
        self._finder = finder
        self.has_job_store = True
        """False: the database has turned out to have none, so an act cannot be audited there."""
        self.notes: list[str] = []

    def line(self, step: NextStep) -> str:
        if step.command == "run":
            return self._starting_service(*step.arguments)
        if step.command == "jobs work":
            return self._starting_worker(*step.arguments)
        own = [word for option in step.options.items() for word in option if word is not None]
        options = [*own, *self._sources_for(step.command)]
        is_like_option = any(each.startswith("-") for each in step.arguments)
        rest = (*options, "--", *step.arguments) if is_like_option else (*step.arguments, *options)
        return f"acemq {step.command} {shlex.join(rest)}".rstrip()

    def complete(self, text: str) -> str:
        """Add the options to each command in a text: between backticks, or at its end after a colon."""

        def completed(found: re.Match[str]) -> str:
            command = next((each for each in SHARED_OPTIONS if f"{found[0]} ".startswith(f"acemq {each} ")), None)
            return f"{found[0]} {shlex.join(self._sources_for(command))}".rstrip() if command else found[0]

        with suppress(ConfigurationError):  # the text may be the error of an App that cannot be imported
            return _HINT.sub(completed, text)
        return text

    def _sources_for(self, command: str) -> list[str]:
        finder, takes = self._finder, SHARED_OPTIONS[command]
        if command.startswith("tables") and (finder.url or finder.jobs):  # which it cannot be given
            return []
        given = {
            "app": finder.app,
            "url": finder.url if finder.url and finder.url != finder.default_url else None,
            "topology": finder.topology,
            "database": finder.database,
            "table": None if finder.table == OUTBOX_TABLE else finder.table,
            "max_attempts": None if finder.max_attempts == MAX_ATTEMPTS else str(finder.max_attempts),
            **(self._job_store_for(takes) if "jobs" in takes else {}),
        }
        if command.startswith(("jobs", "schedules")) and finder.app and len(finder.own_jobs) > 1:
            given["app"] = name_beside(finder.app, finder.own_jobs[0]) or finder.app
        options = [(f"--{name.replace('_', '-')}", value) for name, value in given.items() if value and name in takes]
        return [word for flag, value in options for word in (flag, self._without_password(value))]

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
            for each in finder.program.handlers:
                is_partition = each.partitions and ordered_queue_of(queue) == each.source
                if is_partition or queue in lane_queues_of(each.source):
                    return f"acemq run {shlex.quote(finder.app)}"
        return f"start the service that consumes {queue}"

    def _starting_worker(self, queue: str) -> str:
        """Only the program itself has the tasks."""
        finder, name = self._finder, self._finder.app
        if not (name and finder.own_jobs):
            self._note("`acemq jobs work MODULE:NAME QUEUE` starts a worker; with --app, the step has these names.")
        elif finder.program and any(queue in each.queues for each in finder.program.workers):
            return f"acemq run {shlex.quote(name)}"
        elif name := name_beside(name, finder.own_jobs[0]) if finder.program else name:
            return f"acemq jobs work {shlex.join((name, *['--'] * queue.startswith('-'), queue))}"
        return self.complete("acemq jobs workers")

    def _without_password(self, word: str) -> str:
        shown = word
        for pattern in _PASSWORDS if "://" in word else ():
            shown = pattern.sub(r"\1***", shown)
        if shown != word:
            self._note("Replace *** by the password. With --app, or a variable such as ACEMQ_URL, a step needs no URL.")
        return shown

    def _note(self, note: str) -> None:
        if note not in self.notes:
            self.notes.append(note)
