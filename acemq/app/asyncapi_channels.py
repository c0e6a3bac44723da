"""The channels of an AsyncAPI document: the queues and exchanges of RabbitMQ, or the topics of Kafka."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from acemq._util.inspection import implements
from acemq.app.no_broker import NO_BROKER_URL
from acemq.app.parts import AppOutput, Input
from acemq.core.topology import Exchange, Queue, Topology, lane_queues_of
from acemq.core.topology.needs import TopicNames
from acemq.core.transport import NamesTopics
from acemq.core.transport_registry import is_url_of, transport_for
from acemq.errors import AcemqError

type Document = dict[str, Any]
type Flow = Input | AppOutput


class DescribedChannel(NamedTuple):
    """A channel of one flow."""

    identity: object
    """Flows share a channel if this is equal."""
    name: str
    document: Document
    of_operation: Document
    """Further fields of the flow's operation."""


class Channels(NamedTuple):
    of: Callable[[Flow], list[DescribedChannel]]
    note: str | None = None
    """Says why they are not those of the broker."""


def channels_on(url: str | None, topology: Topology, flows: Sequence[Flow]) -> Channels:
    """Return the topics for a URL of Kafka, and else the objects that RabbitMQ would have. No I/O."""
    as_on_rabbitmq = partial(_on_rabbitmq, topology)
    if url is None or url == NO_BROKER_URL or is_url_of("rabbitmq", url) or is_url_of("memory", url):
        return Channels(as_on_rabbitmq)
    note = "The channels are those that RabbitMQ would have"
    if not is_url_of("kafka", url):
        return Channels(as_on_rabbitmq, f"{note}; this broker has other addresses.")
    whole = _with_undeclared(topology, flows)
    try:
        transport = transport_for(url)
        assert implements(transport, NamesTopics)
        return Channels(partial(_on_kafka, whole, transport.name_topics(whole.in_lanes())))
    except AcemqError as error:
        return Channels(as_on_rabbitmq, f"{note}, because the topics of Kafka are not known: {error}")


def _name_and_route(flow: Flow) -> tuple[str, tuple[str, str | None] | None]:
    return (flow.source, flow.subscription) if isinstance(flow, Input) else (flow.target, flow.route)


def _on_rabbitmq(topology: Topology, flow: Flow) -> list[DescribedChannel]:
    name, route = _name_and_route(flow)
    document: Document
    if flow.partitions:
        numbers = {"enum": [str(number) for number in range(flow.partitions)]}
        document = {"address": f"{name}.{{partition}}", "parameters": {"partition": numbers}}
    elif route is None:
        queue = next((each for each in topology.queues if each.name == name), Queue(name))
        known = {"name": name, "durable": queue.durable, "exclusive": queue.exclusive, "autoDelete": queue.auto_delete}
        document = {"address": name, "bindings": {"amqp": {"is": "queue", "queue": known}}}
    else:
        exchange = next((each for each in topology.exchanges if each.name == route[0]), Exchange(route[0], "topic"))
        binding = {"name": exchange.name, "type": exchange.kind, "durable": exchange.durable}
        document = {"address": route[1], "bindings": {"amqp": {"is": "routingKey", "exchange": binding}}}
    # The commands of a bus can share a queue, and so can the sender and the handler of a pipeline's step.
    return [DescribedChannel(name if route is None else flow, name, document, {})]


def _with_undeclared(topology: Topology, flows: Sequence[Flow]) -> Topology:
    """Add the queues and exchanges that a first send declares, or a hook, or another program."""
    queues = {each.name: each for each in topology.queues}
    exchanges = {each.name: each for each in topology.exchanges}
    for flow in flows:
        name, route = _name_and_route(flow)
        if route is not None:
            exchanges.setdefault(route[0], Exchange(route[0], "topic"))
        elif not flow.partitions:
            queues.setdefault(name, Queue(name))
    for binding in topology.bindings:
        exchanges.setdefault(binding.exchange, Exchange(binding.exchange, "topic"))
    return Topology(tuple(exchanges.values()), tuple(queues.values()), topology.bindings)


def _on_kafka(topology: Topology, names: TopicNames, flow: Flow) -> list[DescribedChannel]:
    channels: list[DescribedChannel] = []
    for topic, queue, keys in _topics_of(topology, names, flow):
        of_operation: Document = {}
        if keys and "#" not in keys:
            header = f"The header `{names.routing_key_header}` has the routing key"
            of_operation["description"] = f"{header}: {' or '.join(f'`{key}`' for key in keys)}."
        if isinstance(flow, Input) and queue in names.groups:
            of_operation["bindings"] = {"kafka": {"groupId": {"type": "string", "enum": [names.groups[queue]]}}}
        channels.append(
            DescribedChannel(topic, topic, {"address": topic, "bindings": {"kafka": {"topic": topic}}}, of_operation)
        )
    return channels


def _topics_of(topology: Topology, names: TopicNames, flow: Flow) -> Iterator[tuple[str, str, list[str]]]:
    """Yield each topic of a flow, the queue that reads it, and the routing keys or patterns that the flow has there."""
    name, route = _name_and_route(flow)
    if route is not None:
        if route[0] in names.of_exchanges:
            yield names.of_exchanges[route[0]], name, [] if route[1] is None else [route[1]]
        return
    has_lanes = any(each.name == name and each.priorities == "lanes" for each in topology.queues)
    for queue in lane_queues_of(name) if has_lanes else [name]:
        if queue in names.of_queues:
            yield names.of_queues[queue], queue, []
    # The group of a queue also reads the topic of each exchange to which that queue is bound.
    bindings = [each for each in topology.bindings if each.queue == name and isinstance(flow, Input)]
    for exchange in topology.exchanges:
        keys = [each.key for each in bindings if each.exchange == exchange.name]
        if keys and exchange.name in names.of_exchanges:
            yield names.of_exchanges[exchange.name], name, [] if exchange.kind == "fanout" else keys
