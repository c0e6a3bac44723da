"""Sends one message with a JSON payload to what a name means: a queue, an ordered queue or a pipeline."""

from typing import Any

from msgspec.structs import replace

from acemq.codec import Codecs, Payload, Reader
from acemq.engine.connection import runtime_of
from acemq.engine.publishing import PublishOptions, Receipt
from acemq.errors import ConfigurationError, DecodeError, TopologyError, UnroutableError
from acemq.mq import AceMQ
from acemq.ops.messages.queues import missing_queue
from acemq.patterns.base.partition_count import count_partitions
from acemq.patterns.base.partition_keys import shown_key
from acemq.patterns.ordered.builder import Ordered
from acemq.patterns.ordered.queue import OrderedQueue
from acemq.patterns.ordered.topics import as_on_its_broker
from acemq.patterns.pipeline import Pipeline
lazy from acemq.app.patterns import PatternPart
lazy from acemq.app.program import Program

JSON = "application/json"


async def publish(mq: AceMQ, exchange: str, routing_key: str, body: bytes, options: PublishOptions) -> Receipt:
    """Publish JSON to an exchange. Raises `TopologyError` if that is missing, or if no queue takes the message."""
    if not await mq.exists(exchange, "exchange"):
        advice = "Check the name and the broker. To create the exchange, start its service"
        raise TopologyError(f"there is no exchange {exchange!r}", advice=advice)
    payload, options = _for_codec(mq, body, _read(body, object, options), options)
    try:
        return await mq.publish(exchange, routing_key, payload, **options)
    except UnroutableError as error:
        problem = f"no queue is bound to the exchange {exchange!r} with the key {routing_key!r}"
        raise TopologyError(problem, advice="Check the key, or start the service that subscribes to it") from error


async def send(
    mq: AceMQ, name: str, body: bytes, options: PublishOptions, *, key: str | None, program: Program | None
) -> Receipt:
    """Send JSON to a queue, an ordered queue, or a pipeline of `program`. Nothing is declared.

    Raises `ConfigurationError`, and sends nothing, if the target is missing or the payload does not fit the program.
    """
    part = pattern_of(program, name)
    described: Ordered[Any] | Pipeline[Any, Any] | None = None if part is None else part.described
    if isinstance(described, Ordered):
        return await _send_ordered(mq, replace(described, connection=mq), body, options, key, is_of_program=True)
    if part is None and not await mq.exists(name):
        if count := await count_partitions(mq, name):
            return await _send_ordered(mq, mq.ordered(name, object).partitions(count), body, options, key)
        if await mq.exists(name, "exchange"):
            advice = f"If it is a pipeline, add --app MODULE:NAME. Otherwise write --exchange {name} ROUTING_KEY"
            raise TopologyError(f"there is no queue {name!r}, but an exchange", advice=advice)
        raise await missing_queue(mq, name)
    if key is not None:
        raise ConfigurationError(f"{name!r} is not an ordered queue, so it has no use for --key; leave that out")
    if part is not None and described is not None:
        if not await mq.exists(name, "exchange"):
            raise TopologyError(f"the pipeline {name!r} is not declared on this broker", advice="Start its service")
        payload, options = _for_codec(mq, body, _read(body, described.entry, options), options)
        receipt: Receipt = await part.on(mq).send(payload, **options)
        return receipt
    # A bus has several handlers on one queue.
    inputs = [each for each in (program.handlers if program else ()) if each.source == name and not each.types]
    if inputs and inputs[0].codec is not None:
        options = {**options, "codec": inputs[0].codec}
    payload, options = _for_codec(mq, body, _read(body, inputs[0].payload if inputs else object, options), options)
    return await mq.send(name, payload, **options)


async def _send_ordered(
    mq: AceMQ,
    described: Ordered[Any],
    body: bytes,
    options: PublishOptions,
    key: str | None,
    *,
    is_of_program: bool = False,
) -> Receipt:
    name = described.name
    value = _read(body, described.payload, options)
    if described.codecs is not None:
        options = {**options, "codec": described.codecs}
    has_own_count = as_on_its_broker(described).source is None
    if is_of_program and has_own_count and (count := await count_partitions(mq, name)) != described.count:
        raise TopologyError(
            f"the ordered queue {name!r} has {described.count} partitions in the program, and {count} on this broker",
            advice="Check the broker, or start the service",
        )
    queue = OrderedQueue(described)
    if key is None and described.key is None:
        raise ConfigurationError(f"{name!r} is an ordered queue, whose messages need a key; add --key KEY")
    own: str | bytes | None = key
    if described.key is not None:
        try:
            own = described.key(value)
        except Exception as error:
            raise ConfigurationError(f"keyed_by of {name!r} raised {type(error).__name__}: {error}") from error
        if key not in (None, shown_key(own)):
            raise ConfigurationError(f"--key is {key!r}, but the program reads the key {own!r} from this payload")
    payload, options = _for_codec(mq, body, value, options)
    return await queue.send(payload, key=own, **options)


def pattern_of(program: Program | None, name: str) -> PatternPart[Any, Any] | None:
    if program is None:
        return None
    parts: list[Any] = [part for part in program.parts if isinstance(part, PatternPart)]
    patterns = (part for part in parts if isinstance(part.described, Ordered | Pipeline))
    return next((part for part in patterns if part.described.name == name), None)


def _read(body: bytes, payload: Payload[Any], options: PublishOptions) -> Any:
    """Return the value that a handler of this class would get."""
    reader = Reader(Codecs.default(), payload)
    try:
        return reader.read(body, JSON, options.get("type", ""))
    except DecodeError as error:
        advice = ". Choose its class with --type TYPE" if reader.by_name else ""
        raise ConfigurationError(f"the payload would be parked, so it is not sent: {error}{advice}") from error


def _for_codec(mq: AceMQ, body: bytes, value: object, options: PublishOptions) -> tuple[object, PublishOptions]:
    """Return payload and options of the publish. JSON goes as it was written, unless the program has another codec."""
    codecs = Codecs.of(options["codec"]) if "codec" in options else runtime_of(mq).codecs
    if codecs.are_builtin and codecs.content_type == JSON:
        return body, {**options, "content_type": JSON}
    return value, options
