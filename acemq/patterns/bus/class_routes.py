"""Routes: one table from payload classes to queues, exchanges, routing keys and message types."""

import builtins
import re
from collections.abc import Callable, Collection, Iterable, Iterator
from threading import Lock
from typing import Any, TypeForm, is_typeddict

import msgspec
from msgspec.structs import replace

from acemq._util.builders import builder
from acemq._util.inspection import check_plain_function, without_alias
from acemq.core.topology import check_key, check_name
from acemq.errors import ConfigurationError

_WORD_STARTS = re.compile(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")


def dotted(payload: type[Any]) -> str:
    """Name of a class in lower case, with a dot between words: `order.placed` for `OrderPlaced`."""
    return _WORD_STARTS.sub(".", payload.__name__.lstrip("_")).lower()


class ClassRoute(msgspec.Struct, frozen=True):
    payload: builtins.type[Any]
    type: str
    aliases: tuple[str, ...]


class CommandRoute(ClassRoute, frozen=True):
    queue: str


class EventRoute(ClassRoute, frozen=True):
    exchange: str
    key: str


class _Table:
    """Routes that several `Routes` share. Each sees the first ones, up to its own number.

    So a further route costs the same, however many there are: `Routes` are made at import, by the thousand.
    """

    def __init__(self, routes: Iterable[CommandRoute | EventRoute] = ()) -> None:
        self.routes: list[CommandRoute | EventRoute] = []
        self.classes: dict[str, type[Any]] = {}
        """The payload classes, by type and alias."""
        self.routed: dict[tuple[type[ClassRoute], type[Any]], CommandRoute | EventRoute] = {}
        self.lock = Lock()
        for route in routes:
            self.add(route)

    def add(self, route: CommandRoute | EventRoute) -> None:
        """Refuse a class that is routed twice the same way, and one type for two classes."""
        payload = route.payload
        known = self.routed.get((type(route), route.payload))
        if isinstance(known, CommandRoute):
            raise ConfigurationError(f"{_name(payload)} is a command to queue {known.queue!r} already")
        if isinstance(known, EventRoute):
            raise ConfigurationError(f"{_name(payload)} is an event of exchange {known.exchange!r} already")
        names = (route.type, *route.aliases)
        for name in names:
            first = self.classes.get(name, payload)
            if first is not payload:
                raise ConfigurationError(
                    f"type {name!r} stands for both {_name(first)} and {_name(payload)}; give one of them another type="
                )
        self.classes.update(dict.fromkeys(names, payload))
        self.routed[type(route), payload] = route
        self.routes.append(route)


@builder()
class Routes(msgspec.Struct, frozen=True, eq=False):
    """The destinations of commands and events, by payload class.

    Each method returns new routes, which you can make at import.
    """

    exchange: str = "events"
    """Exchange of events without one of their own."""
    naming: Callable[[type[Any]], str] = dotted
    """Type of a class without `type=`. Default: `order.placed` for `OrderPlaced`."""
    _table: _Table = msgspec.field(default_factory=_Table)
    _count: int = 0

    def __post_init__(self) -> None:
        check_name("exchange", self.exchange)
        check_plain_function("naming", self.naming, "returns the type of a class")

    def command(
        self,
        payload: TypeForm[Any],
        *,
        queue: str | None = None,
        type: str | None = None,
        aliases: Collection[str] = (),
    ) -> Routes:
        """Route a class to one queue, for `send`.

        `type` is the name of the class in messages, `aliases` are further names that are read as this class. Default of
        `queue`: the type with hyphens, `book-courier`.
        """
        kind = check_class(payload)
        name = _check_type(self.naming(kind) if type is None else type)
        target = name.replace(".", "-") if queue is None else queue
        return self._with(CommandRoute(kind, name, _check_aliases(aliases), check_name("queue", target)))

    def event(
        self,
        payload: TypeForm[Any],
        *,
        exchange: str | None = None,
        routing_key: str | None = None,
        type: str | None = None,
        aliases: Collection[str] = (),
    ) -> Routes:
        """Route a class to an exchange, for `publish`.

        `type` and `aliases` work as in `command`. Queues are bound on the aliases too, for publishers that still use
        them. Default of `routing_key`: the type.
        """
        kind = check_class(payload)
        name = _check_type(self.naming(kind) if type is None else type)
        target = check_name("exchange", self.exchange if exchange is None else exchange)
        key = name if routing_key is None else _check_type(routing_key, "routing key")
        return self._with(EventRoute(kind, name, _check_aliases(aliases), target, key))

    @property
    def commands(self) -> tuple[CommandRoute, ...]:
        return tuple([route for route in self._routes if isinstance(route, CommandRoute)])

    @property
    def events(self) -> tuple[EventRoute, ...]:
        return tuple([route for route in self._routes if isinstance(route, EventRoute)])

    def types(self) -> Iterator[tuple[str, type[Any]]]:
        """Yield all types and aliases, each with its class."""
        for route in (*self.commands, *self.events):
            for name in (route.type, *route.aliases):
                yield name, route.payload

    @property
    def _routes(self) -> list[CommandRoute | EventRoute]:
        return self._table.routes[: self._count]

    def _with(self, route: CommandRoute | EventRoute) -> Routes:
        table = self._table
        with table.lock:
            if len(table.routes) != self._count:  # others have added to these routes before
                table = _Table(self._routes)
            table.add(route)
        return replace(self, _table=table, _count=self._count + 1)

    def __repr__(self) -> str:
        return f"<Routes of {len(self.commands)} commands and {len(self.events)} events>"


def check_class(payload: object) -> type[Any]:
    """Return the class, also for an alias of it."""
    kind = without_alias(payload)
    if not isinstance(kind, type) or is_typeddict(kind):  # The objects of a `TypedDict` are plain dicts.
        raise ConfigurationError(f"{payload!r} must be a class with objects of its own, such as a dataclass")
    return kind


def _check_type(name: str, what: str = "type") -> str:
    if not check_key(what, name) or not {"*", "#"}.isdisjoint(name.split(".")):
        raise ConfigurationError(f"{what} {name!r} must be one name, without * and #")
    return name


def _check_aliases(aliases: Collection[str]) -> tuple[str, ...]:
    if isinstance(aliases, str):
        raise ConfigurationError(f"aliases={aliases!r} must be a collection: aliases=({aliases!r},)")
    if not isinstance(aliases, Iterable):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"aliases={aliases!r} must be a collection of names, or left out")
    return tuple(_check_type(alias, "alias") for alias in aliases)


def _name(payload: type[Any]) -> str:
    return payload.__name__
