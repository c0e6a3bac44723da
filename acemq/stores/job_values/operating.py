"""What operators change, and the record of it."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Literal

import msgspec

from acemq.errors import ConfigurationError


class Actor(msgspec.Struct, frozen=True, kw_only=True):
    """Who changes something, and through what."""

    by: str
    via: Literal["cli", "deck", "api", "code"] = "code"
    request: str | None = None

    def __post_init__(self) -> None:
        if not isinstance(self.by, str) or not 0 < len(self.by) <= 128:  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"by={self.by!r} must name who does this, in 1 to 128 characters")


class JobEdit(msgspec.Struct, frozen=True, kw_only=True):
    """Changes to a pending or dead job. A field that is `None` stays as it is."""

    id: str
    revision: int
    """Revision that the editor has seen. The edit fails if the job has been changed since."""
    payload: str | None = None
    content_type: str | None = None
    priority: int | None = None
    run_at: datetime | None = None
    note: str = ""


class Requeue(msgspec.Struct, frozen=True, kw_only=True):
    """How dead jobs are put back."""

    inspected: bool = False
    """Whether a person has checked what the lost or abandoned run has done."""
    delay: timedelta = timedelta()
    priority: int | None = None
    per_second: float | None = None
    """Spreads their due times."""


class Acted(msgspec.Struct, frozen=True, kw_only=True):
    """What an operator's call has changed."""

    affected: int = 0
    skipped: Mapping[str, int] = {}
    """Unchanged jobs by reason: `gone`, `key_held`, `dependency`, `needs_inspection` or `over_cap`."""
    sample: tuple[str, ...] = ()


class AuditRecord(msgspec.Struct, frozen=True, kw_only=True):
    """One action of an operator."""

    id: str
    at: datetime
    by: str
    via: str
    request: str | None = None
    action: str
    """The method of the store: `pause`, `resume`, `cap`, `cancel`, `edit`, `requeue`, `purge`, `reveal` and so on."""
    target: str
    """A queue, a task or the id of a job. Of several jobs, the place where they were."""
    affected: int = 0
    skipped: int = 0
    sample: tuple[str, ...] = ()
    detail: str | None = None
