"""Manages the queues and topics of a topology at AWS."""

import asyncio
import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from math import ceil
from typing import cast, get_args

from msgspec.structs import replace

from acemq.core.optional_parts import Unbinding
from acemq.core.topology import (
    Binding,
    Exchange,
    ExchangeKind,
    Finding,
    Queue,
    Topology,
    check_drift,
    dead_letter_queue_of,
    lane_queues_of,
    parked_queue_of,
)
from acemq.core.topology.names import ordered_queue_of
from acemq.core.transport import AccessDenied, ApplyMode, ExchangeMissing, Kind, QueueMissing
from acemq.errors import CapabilityError, ConfigurationError, TopologyError
from acemq.transports.base.options import check_lease_length
from acemq.transports.base.topology import as_created, binding_finding, check_bindings, compare

from . import capabilities
from .bindings import AwsBindings, QueuePolicy, SnsSubscription, WantedSubscription, policy_of
from .capabilities import MAX_RETENTION_SECONDS, OF_NEW_QUEUE
from .directory import AwsDirectory, AwsTarget, all_of, is_topic_arn
from .errors import QUEUE_EXISTS, CallRefused
from .filters import filter_for, includes
from .private_queues import PrivateQueues
from .reconnector import AwsReconnector
from .routes import TopicRoutes

KIND_TAG = "acemq:kind"
CHANGED_FILTER_NOTE = "SNS can take 15 minutes to apply a changed filter"
"""Source: SNS Developer Guide, "Amazon SNS subscription filter policies"."""
_CHANGE_IN_PLACE = "change it with `aws sqs set-queue-attributes`, which keeps the messages, or describe it as it is"
_CLOSED_TO_SNS = "SNS cannot deliver to a queue with the KMS key alias/aws/sqs; use SSE-SQS or a key of your own"
_COUNTS = ("", "NotVisible", "Delayed")

_OF_FIFO_QUEUE = {"FifoQueue": "true", "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"}
_KEY = "KmsMasterKeyId"
_OF_ENCRYPTION = (_KEY, "KmsDataKeyReusePeriodSeconds")


def counts_of(queue: AwsTarget) -> list[int]:
    """Return the numbers of ready, unacknowledged and delayed messages."""
    return [int(queue.attributes.get(f"ApproximateNumberOfMessages{which}", 0)) for which in _COUNTS]


class AwsTopology:
    def __init__(self, server: AwsReconnector, directory: AwsDirectory, routes: TopicRoutes) -> None:
        self._server = server
        self._directory = directory
        self._routes = routes
        self._bindings = AwsBindings(server, directory)
        self.private = PrivateQueues(server, self._bindings)
        self.declared: set[str] = set()
        """Ordered queues that this client has declared. It tags no queue that an operator's tool manages."""

    async def apply(self, topology: Topology, mode: ApplyMode) -> list[Finding]:
        queues = await self._read_all(
            "queue", {*(each.name for each in topology.queues), *(each.queue for each in topology.bindings)}
        )
        topics = await self._read_all(
            "exchange", {*(each.name for each in topology.exchanges), *(each.exchange for each in topology.bindings)}
        )
        check_bindings(topology, queues, topics)
        kinds: dict[str, ExchangeKind] = {each.name: each.kind for each in topology.exchanges}
        for name, topic in topics.items():
            kinds[name] = await self._kind_of(topic)
        wanted = _subscriptions_of(topology, kinds)
        _check_order(topology, queues, topics)
        present = {
            name: await self._bindings.read(
                topic, [queues[each.queue] for each in wanted if each.exchange == name and each.queue in queues]
            )
            for name, topic in topics.items()
        }
        findings: list[Finding] = []
        for exchange in topology.exchanges:
            findings += self._compare_exchange(exchange, topics.get(exchange.name), kinds.get(exchange.name))
        for queue in topology.queues:
            findings += self._compare_queue(queue, queues.get(queue.name))
        incomplete: list[WantedSubscription] = []
        attributes = _attributes_of(topology, queues)
        for each in wanted:
            if is_closed_to_sns(attributes[each.queue]):
                findings += (_drift_of(binding, _CLOSED_TO_SNS) for binding in each.filters)
                continue
            subscription = present.get(each.exchange, {}).get(each.queue)
            is_admitted = subscription is not None and policy_of(queues[each.queue]).allows(topics[each.exchange].arn)
            findings += (of_bindings := list(_compare_bindings(each, subscription, is_admitted)))
            if any(finding.verdict == "missing" for finding in of_bindings):
                incomplete.append(each)
        if mode is not ApplyMode.REPORT:
            check_drift(findings, nor_missing=mode is ApplyMode.VERIFY)
        if mode is not ApplyMode.CREATE:
            return findings
        await self._create(topology, queues, topics, incomplete)
        self.declared.update(queue.name for queue in topology.queues if queue.ordered)
        return as_created(findings)

    async def delete(self, kind: Kind, name: str, *, only_if_empty: bool) -> bool:
        target = await self._directory.read_if_present(kind, name)
        if target is None or (only_if_empty and kind == "queue" and any(counts_of(target))):
            return False
        # It may be gone already, also by a try whose answer was lost.
        with suppress(QueueMissing, ExchangeMissing):
            if kind == "queue":
                await self._bindings.delete_with_queue(target.address)
                self.private.urls.pop(name, None)
            else:
                await self._server.ask("sns", "DeleteTopic", TopicArn=target.arn)
        self._directory.forget(target)
        self._routes.forget()
        return True

    async def unbind(self, request: Unbinding) -> bool:
        queue = await self._directory.read_if_present("queue", request.binding.queue)
        topic = await self._directory.read_if_present("exchange", request.binding.exchange)
        if queue is None or topic is None:
            return False
        try:
            return await self._bindings.remove(topic, queue, await self._kind_of(topic), request)
        finally:
            self._routes.forget()

    # Reading

    async def _read_all(self, kind: Kind, names: set[str]) -> dict[str, AwsTarget]:
        found = await all_of([self._directory.read_if_present(kind, name) for name in names])
        return {target.name: target for target in found if target is not None}

    async def _kind_of(self, topic: AwsTarget) -> ExchangeKind:
        answer = await self._server.ask("sns", "ListTagsForResource", ResourceArn=topic.arn)
        kind = next((tag["Value"] for tag in answer.get("Tags", ()) if tag["Key"] == KIND_TAG), None)
        return cast("ExchangeKind", kind) if kind in get_args(ExchangeKind.__value__) else "topic"

    def _compare_exchange(self, exchange: Exchange, topic: AwsTarget | None, kind: str | None) -> Iterator[Finding]:
        return self._compare("exchange", exchange, topic, {"kind": exchange.kind}, {"kind": kind})

    def _compare_queue(self, queue: Queue, found: AwsTarget | None) -> Iterator[Finding]:
        present = {} if found is None else found_attributes(queue, found.attributes)
        return self._compare("queue", queue, found, {**named_attributes(queue)}, {**present})

    def _compare(
        self,
        kind: Kind,
        described: Queue | Exchange,
        target: AwsTarget | None,
        wanted: dict[str, object],
        found: dict[str, object],
    ) -> Iterator[Finding]:
        is_fifo = described.ordered if target is None else target.is_fifo
        if described.ordered:  # a FIFO queue also serves a topology that asks for no order
            wanted = {**wanted, "ordered": True}
            found = {**found, "ordered": is_fifo}
        at_aws = self._directory.name_at_aws(kind, described.name, is_fifo=is_fifo)
        for finding in compare(kind, described.name, wanted, None if target is None else found):
            remedy = ""
            if kind == "queue" and finding.argument not in (None, "ordered"):
                remedy = _CHANGE_IN_PLACE
            yield replace(finding, note="" if at_aws == described.name else f"at AWS: {at_aws}", remedy=remedy)

    # Creating

    async def _create(
        self,
        topology: Topology,
        queues: dict[str, AwsTarget],
        topics: dict[str, AwsTarget],
        subscriptions: list[WantedSubscription],
    ) -> None:
        new_queues = [queue for queue in topology.queues if queue.name not in queues]
        new_topics = [exchange for exchange in topology.exchanges if exchange.name not in topics]
        names = {queue.name for queue in new_queues}
        last = [queue for queue in new_queues if _stands_for_others(queue.name, names)]
        first = [queue for queue in new_queues if queue not in last]
        known = _attributes_of(topology, queues)
        await all_of([self._create_queues(first, known), *map(self._create_topic, new_topics)])
        await self._create_queues(last, known)
        made = await all_of([self._directory.read("queue", queue.name) for queue in new_queues])
        # Another program may have been first, with other attributes.
        check_drift([each for pair in zip(new_queues, made, strict=True) for each in self._compare_queue(*pair)])
        await all_of([self._directory.read("exchange", exchange.name) for exchange in new_topics])
        for queue in topology.queues:
            if queue.exclusive and queue.name in queues:
                await self.private.adopt(queues[queue.name])
        if subscriptions:
            try:
                await self._bindings.create(subscriptions)
            finally:
                self._routes.forget()

    async def _create_queues(self, queues: list[Queue], known: Mapping[str, Mapping[str, str]]) -> None:
        """`known`: the attributes of queues, by name."""
        if queues:
            await all_of([self._create_queue(queue, known) for queue in queues])
            await asyncio.sleep(capabilities.NEW_QUEUE_SECONDS)

    async def _source_of(self, queue: Queue, known: Mapping[str, Mapping[str, str]]) -> Mapping[str, str]:
        """Return the attributes of the queue whose dead-letter or parked queue this is."""
        source = queue.name.rpartition(".")[0]
        if not source or queue.name not in (dead_letter_queue_of(source), parked_queue_of(source)):
            return {}
        if source in known:
            return known[source]
        with suppress(QueueMissing, AccessDenied):
            return (await self._directory.read("queue", source)).attributes
        return {}

    async def _create_queue(self, queue: Queue, known: Mapping[str, Mapping[str, str]]) -> None:
        attributes = attributes_of_new(queue, await self._source_of(queue, known))
        try:
            answer = await self._server.ask(
                "sqs",
                "CreateQueue",
                QueueName=self._directory.name_at_aws("queue", queue.name, is_fifo=queue.ordered),
                Attributes=attributes,
                **{"tags": self.private.tags()} if queue.exclusive else {},
            )
        except CallRefused as error:
            if QUEUE_EXISTS not in error.codes:
                raise TopologyError(f"queue {queue.name!r} cannot be created: {error}") from None
        else:
            if queue.exclusive:
                self.private.add(queue.name, answer["QueueUrl"])

    async def _create_topic(self, exchange: Exchange) -> None:
        if is_topic_arn(exchange.name):
            raise TopologyError(f"there is no topic {exchange.name}, and acemq creates none by its ARN; check the ARN")
        try:
            await self._server.ask(
                "sns",
                "CreateTopic",
                Name=self._directory.name_at_aws("exchange", exchange.name, is_fifo=exchange.ordered),
                Tags=[{"Key": KIND_TAG, "Value": exchange.kind}],
                **{"Attributes": {"FifoTopic": "true"}} if exchange.ordered else {},
            )
        except CallRefused as error:
            raise TopologyError(f"exchange {exchange.name!r} cannot be created: {error}") from None


def _stands_for_others(queue: str, names: set[str]) -> bool:
    """Whether a program that finds this queue takes it that some of `names` exist: its lanes, or further partitions."""
    is_first_partition = queue.endswith(".0") and any(
        ordered_queue_of(name) == queue.removesuffix(".0") for name in names - {queue}
    )
    return is_first_partition or lane_queues_of(queue)[-1] in names


def _subscriptions_of(topology: Topology, kinds: dict[str, ExchangeKind]) -> list[WantedSubscription]:
    wanted: dict[tuple[str, str], WantedSubscription] = {}
    for binding in topology.bindings:
        pair = binding.exchange, binding.queue
        subscription = wanted.setdefault(pair, WantedSubscription(*pair, {}))
        subscription.filters[binding] = filter_for(binding, kinds[binding.exchange])
    return list(wanted.values())


def _attributes_of(topology: Topology, queues: dict[str, AwsTarget]) -> dict[str, Mapping[str, str]]:
    """Return the attributes of the queues that exist, and the named ones of the others."""
    named: dict[str, Mapping[str, str]] = {queue.name: named_attributes(queue) for queue in topology.queues}
    return named | {name: queue.attributes for name, queue in queues.items()}


def _drift_of(binding: Binding, note: str) -> Finding:
    return replace(binding_finding(binding, is_present=False), verdict="drift", note=note)


def _check_order(topology: Topology, queues: dict[str, AwsTarget], topics: dict[str, AwsTarget]) -> None:
    """Subscribe would answer "FIFO SQS Queues can not be subscribed to standard SNS topics", after other changes."""
    fifo_queues = {each.name for each in topology.queues if each.ordered}
    fifo_queues |= {name for name, each in queues.items() if each.is_fifo}
    fifo_topics = {each.name for each in topology.exchanges if each.ordered}
    fifo_topics |= {name for name, each in topics.items() if each.is_fifo}
    for binding in topology.bindings:
        if binding.queue in fifo_queues and binding.exchange not in fifo_topics:
            option = f"the binding of the ordered queue {binding.queue!r}"
            advice = "Declare the exchange with ordered=True"
            raise CapabilityError(f"exchange {binding.exchange!r} on aws", "order", option, advice)


def _compare_bindings(
    wanted: WantedSubscription, present: SnsSubscription | None, is_admitted: bool
) -> Iterator[Finding]:
    for binding, clauses in wanted.filters.items():
        missing = binding_finding(binding, is_present=False)
        if present is None:
            yield missing
        elif present.clauses is None:
            note = "its subscription has a filter that acemq cannot extend; remove that filter, or this binding"
            yield _drift_of(binding, note)
        elif not includes(present.clauses, clauses):
            yield replace(missing, note=CHANGED_FILTER_NOTE)
        else:
            yield binding_finding(binding, is_present=is_admitted)


# The options of a queue as attributes of SQS


def check_queues(topology: Topology) -> None:
    """Refuse the options that SQS lacks."""
    OF_NEW_QUEUE.check(topology)
    for queue in topology.queues:
        if queue.lease is not None:
            check_lease_length(f"lease of queue {queue.name!r}:", queue.lease)
        if queue.auto_delete and not queue.exclusive:
            option = f"auto_delete=True of queue {queue.name!r}"
            raise CapabilityError("aws", "a count of consumers", option, "Use exclusive=True")
        if "FifoQueue" in named_attributes(queue):
            raise ConfigurationError(f"queue {queue.name!r} has the native attribute FifoQueue; write ordered=True")


def named_attributes(queue: Queue) -> dict[str, str]:
    """Return the attributes that the topology names. Only these are compared."""
    named = {} if queue.lease is None else {"VisibilityTimeout": str(ceil(queue.lease.total_seconds()))}
    for name, value in queue.native.get("aws", {}).items():
        try:
            named[name] = value if isinstance(value, str) else json.dumps(value)
        except TypeError:
            raise ConfigurationError(f"attribute {name} of queue {queue.name!r} must be text or fit JSON") from None
    return named


def attributes_of_new(queue: Queue, source: Mapping[str, str]) -> dict[str, str]:
    """`source`: attributes of the queue whose failed messages it takes. They stay encrypted with the same key."""
    if source.get(_KEY):
        encryption = {name: source[name] for name in _OF_ENCRYPTION if name in source}
    else:
        encryption = {}
    retention = {"MessageRetentionPeriod": str(MAX_RETENTION_SECONDS)}
    return {**retention, **encryption, **(_OF_FIFO_QUEUE if queue.ordered else {}), **named_attributes(queue)}


def found_attributes(queue: Queue, found: Mapping[str, str]) -> dict[str, str | None]:
    """Return the present values of the named attributes. One that means the same is spelled as it was named."""
    return {
        name: wanted if _meaning(name, wanted) == _meaning(name, found.get(name, "")) else found.get(name)
        for name, wanted in named_attributes(queue).items()
    }


def is_closed_to_sns(attributes: Mapping[str, str]) -> bool:
    """The policy of the key that AWS manages cannot be changed, so it never lets SNS encrypt a message.

    Source: SQS Developer Guide, "Amazon SQS Key management".
    """
    return attributes.get(_KEY, "").endswith("alias/aws/sqs")


def _meaning(name: str, text: str) -> object:
    """SQS rewrites JSON, and a number in it may come back as text. acemq itself adds to the policy."""
    try:
        if name == "Policy":
            return QueuePolicy(text).foreign_statements
        return json.loads(text, parse_int=str)
    except ValueError, AttributeError:
        return text
