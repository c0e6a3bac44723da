"""The transports that come with acemq, with the facts that are needed before one is loaded.

To add a transport, add a folder to `acemq/transports` and a row to `TRANSPORTS`.
"""

import msgspec


class Known(msgspec.Struct, frozen=True, kw_only=True):
    """Facts of a transport that are needed before it is loaded."""

    schemes: tuple[str, ...] = ()
    """Schemes of its URLs, without a driver after a `+`."""
    messaging_system: str
    """The attribute `messaging.system` of its spans."""
    tls_scheme: str | None = None
    """Scheme of encrypted connections, if they have their own."""
    default_user: str | None = None
    """User that is assumed if the URL names none."""
    imitates_topics: bool = False
    """A queue takes the place of a topic of Kafka, so that a program with `reading()` can be tested."""


TRANSPORTS = {
    "memory": Known(schemes=("memory",), messaging_system="acemq_memory", imitates_topics=True),
    "rabbitmq": Known(schemes=("amqp", "amqps"), messaging_system="rabbitmq", tls_scheme="amqps", default_user="guest"),
    "redis": Known(schemes=("redis", "rediss"), messaging_system="redis", tls_scheme="rediss"),
    "sql": Known(schemes=("sqlite", "postgresql", "mariadb", "mysql"), messaging_system="acemq_sql"),
    "aws": Known(schemes=("sqs",), messaging_system="aws_sqs"),
    "kafka": Known(schemes=("kafka", "kafkas"), messaging_system="kafka", tls_scheme="kafkas"),
}
"""Transports by name. The folder, `Capabilities.transport` and `native=` use the same name."""
