"""The table of tested servers, from the data by which the tests install and check them."""

from benches.page import table
from tests.versions.sets import INSTALLED_SERVERS, NEWEST, OLDEST


def versions_table() -> str:
    oldest = {each.name: each.version for each in (*INSTALLED_SERVERS, *OLDEST.servers)}
    newest = {each.name: each.version for each in NEWEST.servers}
    rows = [(name, oldest.get(name, "–"), newest.get(name, "–")) for name in sorted(oldest | newest)]
    return table(("server", "oldest", "newest"), rows)
