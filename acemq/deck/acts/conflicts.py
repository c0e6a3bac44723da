"""Keeps a form from overwriting a value that its operator has not seen.

The address of the form has the version that it has shown, and keeps it through errors and the browser's Back. If the
value has changed since, the page shows the present one with a box. A tick in that box sends the present version, which
overrides the address.
"""

from typing import NamedTuple

from starlette.exceptions import HTTPException


class PresentValue(NamedTuple):
    """The value that a form would replace."""

    text: str
    version: str
    field: str
    """The field that carries the version."""
    seen: str | None
    """The version that the form has shown. `None`: the form is opened now."""

    @property
    def is_unseen(self) -> bool:
        return self.seen not in (None, self.version)

    def check_seen(self) -> None:
        if self.is_unseen:
            raise HTTPException(409, "This has changed since you opened the form. Nothing was saved.")
