"""Writes a queue as the call that describes it, for the advice of an error."""

import json
from datetime import timedelta

from acemq.core.topology.objects import Queue

_OPTIONS = (
    *("type", "durable", "exclusive", "auto_delete", "dead_letter", "ttl", "max_length"),
    *("priorities", "ordered", "lease", "native"),
)


def queue_call(queue: Queue) -> str:
    """Return a text such as `queue("orders", type="classic")`. It leaves out the options that have their defaults."""
    default = Queue(queue.name)
    options = {name: getattr(queue, name) for name in _OPTIONS if getattr(queue, name) != getattr(default, name)}
    arguments = [_literal(queue.name), *(f"{name}={_literal(value)}" for name, value in options.items())]
    return f"queue({', '.join(arguments)})"


def _literal(value: object) -> str:
    match value:
        case str():
            return json.dumps(value, ensure_ascii=False)
        case timedelta():
            return f"{value.total_seconds():.15g}"
        case dict():
            items: dict[object, object] = value  # pyright: ignore[reportUnknownVariableType]
            return f"{{{', '.join(f'{_literal(key)}: {_literal(each)}' for key, each in items.items())}}}"
        case _:
            return repr(value)
