"""Names that tell the outboxes of one program apart, in its health and on the command line."""

from collections.abc import Sequence
from pathlib import PurePath
from typing import Any


def outbox_names(stores: Sequence[object]) -> list[str]:
    """Return the shortest name of each store that no store on another table has, such as `zenith.acemq_outbox`."""
    choices = [_names_of(store) for store in stores]

    def is_clear(name: str, own: list[str]) -> bool:
        return all(other == own or name not in other for other in choices)

    return [next((name for name in own if is_clear(name, own)), own[-1]) for own in choices]


def full_outbox_name(store: object) -> str:
    """Return the name with server and database, and without a secret."""
    return _names_of(store)[-1]


def _names_of(store: object) -> list[str]:
    """Return the name of the table, then with its database and schema, and then also with its server or folder."""
    table = str(getattr(store, "name", "relay"))
    location: Any = getattr(store, "location", None)
    if not hasattr(location, "url"):
        return [table]
    url = location.url
    if url.get_backend_name() == "sqlite":
        path = PurePath(url.database or "")
        server = str(path.parent)
        database = path.name
    else:
        server = ":".join(str(part) for part in (url.host or "localhost", url.port) if part)
        database = url.database
    in_database = ".".join(part for part in (database, location.schema, table) if part)
    return [table, in_database, f"{server}/{in_database}"]
