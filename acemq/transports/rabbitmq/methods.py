"""AMQP methods on queues and exchanges, for any name that the broker accepts.

aiormq's own calls go through pamqp. That accepts names of Latin letters, digits and a few signs only, and raises
`ValueError` for others. RabbitMQ accepts 255 bytes of any UTF-8.
"""

from collections.abc import Awaitable, Mapping
from typing import cast

import aiormq
from aiormq import spec
from aiormq.abc import ArgumentsType

from acemq.core.headers import HeaderValue
from acemq.core.topology import Binding, Declaration, check_key
from acemq.core.transport import Kind, TransportError
from acemq.errors import ConfigurationError


class _QueueDeclare(spec.Queue.Declare):
    def validate(self) -> None:
        """Do nothing: the broker checks the names. The classes below do the same."""


class _QueueBind(spec.Queue.Bind):
    def validate(self) -> None: ...


class _QueueUnbind(spec.Queue.Unbind):
    def validate(self) -> None: ...


class _QueuePurge(spec.Queue.Purge):
    def validate(self) -> None: ...


class _QueueDelete(spec.Queue.Delete):
    def validate(self) -> None: ...


class _ExchangeDeclare(spec.Exchange.Declare):
    def validate(self) -> None: ...


class _ExchangeDelete(spec.Exchange.Delete):
    def validate(self) -> None: ...


class _Consume(spec.Basic.Consume):
    def validate(self) -> None: ...


def check(channel: aiormq.Channel, kind: str, name: str) -> Awaitable[object]:
    """Raise if the queue or exchange does not exist. Declares nothing."""
    if kind == "exchange":
        return channel.rpc(_ExchangeDeclare(exchange=_checked_name(name), passive=True))
    return count(channel, name)


def count(channel: aiormq.Channel, queue: str) -> Awaitable[spec.Queue.DeclareOk]:
    return channel.rpc(_QueueDeclare(queue=_checked_name(queue), passive=True))


def declare(channel: aiormq.Channel, declared: Declaration) -> Awaitable[object]:
    arguments = _arguments(declared.arguments)
    match declared.kind:
        case "exchange":
            return channel.rpc(
                _ExchangeDeclare(
                    exchange=declared.name,
                    exchange_type=declared.type,
                    durable=declared.durable,
                    auto_delete=declared.auto_delete,
                    arguments=arguments,
                )
            )
        case "queue":
            # Classic queues name their type, too: a virtual host may have another default type.
            of_type = _arguments({"x-queue-type": declared.type}) if declared.type else {}
            return channel.rpc(
                _QueueDeclare(
                    queue=declared.name,
                    durable=declared.durable,
                    exclusive=declared.exclusive,
                    auto_delete=declared.auto_delete,
                    arguments={**of_type, **arguments},
                )
            )
        case "binding":
            return channel.rpc(
                _QueueBind(queue=declared.name, exchange=declared.exchange, routing_key=declared.routing_key)
            )


def delete(channel: aiormq.Channel, kind: Kind, name: str, *, if_empty: bool = False) -> Awaitable[object]:
    if kind == "exchange":
        return channel.rpc(_ExchangeDelete(exchange=name))
    return channel.rpc(_QueueDelete(queue=name, if_empty=if_empty))


def unbind(channel: aiormq.Channel, binding: Binding) -> Awaitable[object]:
    return channel.rpc(_QueueUnbind(queue=binding.queue, exchange=binding.exchange, routing_key=binding.key))


def purge(channel: aiormq.Channel, queue: str) -> Awaitable[spec.Queue.PurgeOk]:
    return channel.rpc(_QueuePurge(queue=_checked_name(queue)))


def consume(
    channel: aiormq.Channel, queue: str, tag: str, arguments: Mapping[str, HeaderValue], *, no_ack: bool = False
) -> Awaitable[spec.Basic.ConsumeOk]:
    """Begin to consume. Deliveries go to the handler of the channel."""
    return channel.rpc(_Consume(queue=queue, consumer_tag=tag, no_ack=no_ack, arguments=_arguments(arguments)))


def _checked_name(name: str) -> str:
    """Raise the broker's "not found" for a name that AMQP cannot carry."""
    try:
        return check_key("name", name)
    except ConfigurationError as error:
        raise TransportError(str(error), code=404) from None


def _arguments(given: Mapping[str, HeaderValue]) -> ArgumentsType:
    return cast("ArgumentsType", dict(given))
