"""The table of tested versions, from the data by which the tests install and check them."""

from benches.page import table
from tests.versions.sets import NEWEST, OLDEST, PREVIOUS, lower_bounds, minor_caps


def versions_table() -> str:
    # `make test` has the servers of the oldest set, with the newest Python and the latest libraries.
    sets = (OLDEST, OLDEST, PREVIOUS, NEWEST)
    columns = [{each.name: each.version for each in (of.python, *of.servers)} for of in sets]
    columns[1]["Python"] = NEWEST.python.version
    columns[1]["Kafka"] = columns[-1]["Kafka"]  # Debian has none, so `make test` installs the newest.
    servers = sorted({each.name for each in (*OLDEST.servers, *NEWEST.servers)})
    rows = [(name, *(column.get(name, "–") for column in columns)) for name in ("Python", *servers)]
    bounds = lower_bounds()
    caps = minor_caps()
    for name in sorted(bounds, key=str.lower):
        newest = f"below {caps[name]}" if name in caps else "latest"
        rows.append((f"`{name}`", bounds[name], newest, newest, newest))
    return table(("", "oldest", "`make test`", "previous", "newest"), rows)
