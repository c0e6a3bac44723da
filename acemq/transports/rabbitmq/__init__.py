"""RabbitMQ, the reference transport. Names, arguments, headers and bodies are those of fixtures/wire/CONTRACT.md.

aiormq connects and makes the rare calls. Deliveries, publishes, confirms and acknowledgements bypass it: see
`protocol.py`.

Details that follow from the broker:

- While the node of a classic queue is down, `declare`, `exists` and a starting consumer count the queue as present, and
  do not compare its arguments. `depth`, `pull` and `delete` raise `ConnectionFailedError`.
- `message.deliveries` is `None` at a first delivery on version 4, unless this connection has declared the queue.
- Exclusive consumers exclude only each other. A consumer without `exclusive=True` keeps an exclusive one from starting.
- After `max_message_size` was lowered, the broker refuses copies of larger messages. If this connection has declared
  the queue with `dead_letter=True`, such a message goes to `.dlq` without `message.failure`. Otherwise it stays.
- Streams are read over AMQP, without the super streams and filters of the stream plugin.
"""

from collections.abc import Callable
from typing import Any, cast

from acemq._util.checks import check_kind
from acemq.core.clock import SYSTEM, Clock
from acemq.core.retry import Backoff
from acemq.core.security import check_credentials
from acemq.core.transport import Transport, TransportState
from acemq.errors import ConfigurationError, MissingExtraError

_OPTIONS = ("name", "clock", "reconnect", "on_change", "connections", "credentials", "tls")


def transport(url: str, /, **options: Any) -> Transport:
    """Make a transport from a URL and options. Raises for an invalid one. No I/O; needs no event loop.

    `name` ("acemq") names the connections on the broker. `connections` is 2, or 1 for accounts with a limit.
    `credentials` replace those of the URL. `tls` is for amqps:// only. The engine sets `clock`, `reconnect` (a
    `Backoff`) and `on_change`.
    """
    try:
        from .port import RabbitMQTransport
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] in ("aiormq", "pamqp", "yarl"):
            raise MissingExtraError("amqp://", "rabbitmq") from None
        raise
    from .address import Authenticator, parse

    address = parse(url)
    for option in options:
        if option not in _OPTIONS:
            raise ConfigurationError(f"option {option!r} of RabbitMQ is unknown; the options are {', '.join(_OPTIONS)}")
    name = options.get("name", "acemq")
    clock = options.get("clock", SYSTEM)
    reconnect = options.get("reconnect", Backoff())
    on_change = options.get("on_change")
    connections = options.get("connections", 2)
    if not isinstance(name, str) or not name:
        raise ConfigurationError(f"name={name!r} must be text")
    check_kind("reconnect", reconnect, Backoff)
    if connections not in (1, 2):
        raise ConfigurationError(f"connections={connections!r} must be 2, or 1 to share one for everything")
    credentials = options.get("credentials")
    tls = options.get("tls")
    if credentials is not None:
        check_credentials(credentials)
    return RabbitMQTransport(
        address,
        name=name,
        authenticator=Authenticator(address, credentials, tls, cast("Clock", clock)),
        clock=cast("Clock", clock),
        reconnect=reconnect,
        on_change=cast("Callable[[TransportState], None] | None", on_change),
        connections=connections,
    )
