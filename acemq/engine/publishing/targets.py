"""Queues and exchanges to which a received message may make this connection publish."""

from collections.abc import Collection

from acemq.core.topology import check_key
from acemq.errors import ConfigurationError, RouteError


class AllowedTargets:
    """The option `allowed_targets`: names, and beginnings of names with a `*` behind them."""

    def __init__(self, names: Collection[str]) -> None:
        if isinstance(names, str) or not isinstance(names, Collection):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"allowed_targets={names!r} must be a list, also for one: allowed_targets=[…]")
        self._names = frozenset(check_key("allowed target", name) for name in names)
        self._prefixes = tuple(name.removesuffix("*") for name in names if name.endswith("*"))

    def __contains__(self, name: str) -> bool:
        return name.startswith(self._prefixes) or name in self._names

    def check(self, exchange: str, routing_key: str) -> None:
        """Raise `RouteError` unless the exchange is allowed, or the queue if there is no exchange."""
        name = exchange or routing_key
        if name not in self:
            raise RouteError(
                f"the message names {name!r} as its target, which is not allowed; correct its sender, or add the name "
                "to allowed_targets="
            )
