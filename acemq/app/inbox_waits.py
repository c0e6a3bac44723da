"""Refuses stores of claims that share a table but not their `max_wait`. The shortest would count for all."""

from collections.abc import Iterable
from itertools import combinations
from typing import Any

from acemq.errors import ConfigurationError


def refuse_different_waits(stores: Iterable[Any]) -> None:
    inboxes = {each for each in stores if hasattr(each, "max_wait")}
    for one, other in combinations(inboxes, 2):
        if one.max_wait != other.max_wait and _table_of(one) == _table_of(other):
            shorter, longer = sorted([one.max_wait, other.max_wait])
            raise ConfigurationError(
                f"two stores of one table have max_wait={shorter!r} and {longer!r}, so the first would delete the "
                "claims of the other; use one store for all, as in idempotency=app.inbox()"
            )


def _table_of(inbox: Any) -> tuple[object, ...]:
    url, schema, table, _ = getattr(inbox, "table_owner", inbox).location  # Django's inbox has a store behind it.
    return url.host, url.port, url.database, schema, table
