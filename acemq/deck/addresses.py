"""Addresses of views and acts. All are relative, so the Deck need not know the path that a proxy gives it."""

import re
from collections.abc import Mapping
from datetime import datetime
from urllib.parse import quote, urlencode

from starlette.requests import Request

from acemq.jobs.values import Cursor

_AWKWARD = re.compile(r"[%/\\\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]|\A\.(?=\.?\Z)")


def path_of(request: Request) -> str:
    """Return the path below the place where the Deck is mounted. It is empty if that place lacks its last `/`."""
    path: str = request.scope["path"]
    mount: str = request.scope.get("root_path", "").rstrip("/")
    return path.removeprefix(mount) if f"{path}/".startswith(f"{mount}/") else path


def root_of(request: Request) -> str:
    """Return the address of the overview, as seen from the requested page."""
    if not (path := path_of(request)):
        return f"./{quote(request.scope['path'].rpartition('/')[2])}/"
    encoded_slashes = (request.scope.get("raw_path") or b"").partition(b"?")[0].lower().count(b"%2f")
    return "../" * (path.count("/") - encoded_slashes - 1) or "./"


def address(*parts: object, **query: object) -> str:
    """Return an address below the root: `address("jobs", id)`, `address("jobs", queue="mail")`."""
    return with_query("/".join(quote(packed(str(part)), safe="", errors="replace") for part in parts), query)


def with_query(path: str, query: Mapping[str, object]) -> str:
    """Values that are `None` are left out. A list repeats its name."""
    given = {name: _as_text(value) for name, value in query.items() if value is not None}
    text = urlencode(given, doseq=True, errors="replace")
    if not text:
        return path
    separator = "&" if "?" in path else "?"
    return f"{path}{separator}{text}"


def packed(name: str) -> str:
    """Encode once more what browsers, proxies and servers would change in a name. `unquote` restores it."""
    return _AWKWARD.sub(lambda found: "".join(f"%{byte:02X}" for byte in found[0].encode()), name)


def _as_text(value: object) -> object:
    if isinstance(value, Cursor):
        return f"{value.at.isoformat()}~{value.id}"
    return value.isoformat() if isinstance(value, datetime) else value
