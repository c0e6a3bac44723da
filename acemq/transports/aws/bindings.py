"""Bindings: a subscription of the queue to the topic, its filter, and the queue's policy that admits the topic."""

import asyncio
import json
import random
from collections.abc import Iterable, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from typing import Any, NamedTuple, cast

from acemq.core.optional_parts import Unbinding
from acemq.core.topology import Binding, ExchangeKind
from acemq.core.transport import ExchangeMissing
from acemq.errors import TopologyError

from .directory import AwsDirectory, AwsTarget, all_of
from .errors import CallRefused
from .filters import EVERYTHING, Clause, Filter, filter_for, filter_without, includes, to_policy
from .reconnector import AwsReconnector
from .routes import list_subscriptions, read_filter

READ_BACK_SECONDS = 1.0
"""The calls have no condition. A writer that read before this one wrote gets this long to overwrite it."""
MAX_WRITE_ROUNDS = 20

STATEMENT_ID = "acemq"
_SNS = "sns.amazonaws.com"
_ACCOUNT_KEYS = ("aws:sourceaccount", "aws:sourceowner")


class SnsSubscription(NamedTuple):
    arn: str
    clauses: Filter | None
    """`None`: acemq has not written its filter."""


class WantedSubscription(NamedTuple):
    """All bindings of one queue to one exchange."""

    exchange: str
    queue: str
    filters: dict[Binding, Filter]


class AwsBindings:
    def __init__(self, server: AwsReconnector, directory: AwsDirectory) -> None:
        self._server = server
        self._directory = directory

    async def read(self, topic: AwsTarget, queues: Sequence[AwsTarget]) -> dict[str, SnsSubscription]:
        """Return the subscriptions of these queues, by the queue's name."""
        names = {queue.arn: queue.name for queue in queues}
        listed = await list_subscriptions(self._server, topic.arn) if names else []
        arns = {names[each["Endpoint"]]: each["SubscriptionArn"] for each in listed if each["Endpoint"] in names}
        filters = await all_of([read_filter(self._server, arn) for arn in arns.values()])
        return {name: SnsSubscription(arns[name], clauses) for name, clauses in zip(arns, filters, strict=True)}

    async def create(self, wanted: Sequence[WantedSubscription]) -> None:
        """Add the bindings to those that exist. Repeats until it reads back what it has written."""
        for _ in range(MAX_WRITE_ROUNDS):
            if not await self._write_missing(wanted):
                return
            await asyncio.sleep(READ_BACK_SECONDS * random.uniform(1, 1.5))
        names = ", ".join(sorted({repr(each.queue) for each in wanted}))
        raise TopologyError(f"another program keeps overwriting the bindings of {names}; stop it, and declare again")

    async def remove(self, topic: AwsTarget, queue: AwsTarget, kind: ExchangeKind, request: Unbinding) -> bool:
        """Narrow the filter of the queue's subscription. Its last binding ends the subscription."""
        present = (await self.read(topic, [queue])).get(queue.name)
        if present is None:
            return False
        if present.clauses is None:
            raise TopologyError(
                f"the subscription of {queue.name!r} to {topic.name!r} has a filter that acemq has not written; "
                "change it at AWS"
            )
        if not present.clauses >= filter_for(request.binding, kind):
            return False
        if clauses := filter_without(present.clauses, request, kind):
            await self._set_filter(present, clauses)
        else:
            await self._server.ask("sns", "Unsubscribe", SubscriptionArn=present.arn)
        return True

    async def delete_with_queue(self, url: str) -> None:
        """Delete a queue, and first its subscriptions, which belong to their topics."""
        answer = await self._server.ask("sqs", "GetQueueAttributes", QueueUrl=url, AttributeNames=["All"])
        attributes = answer["Attributes"]
        for topic in QueuePolicy(attributes.get("Policy", "")).topics:
            with suppress(ExchangeMissing):
                for each in await list_subscriptions(self._server, topic):
                    if each["Endpoint"] == attributes["QueueArn"]:
                        await self._server.ask("sns", "Unsubscribe", SubscriptionArn=each["SubscriptionArn"])
        await self._server.ask("sqs", "DeleteQueue", QueueUrl=url)

    async def _write_missing(self, wanted: Sequence[WantedSubscription]) -> bool:
        """Return whether something was missing. Policies come first, or SNS would lose the first messages."""
        topics = {name: await self._directory.read("exchange", name) for name in {each.exchange for each in wanted}}
        sources: dict[str, list[AwsTarget]] = {}
        for each in wanted:
            sources.setdefault(each.queue, []).append(topics[each.exchange])
        queues = {each.name: each for each in await all_of(self._directory.read("queue", name) for name in sources)}
        has_written = any(await all_of(self._admit(queue, sources[name]) for name, queue in queues.items()))
        for topic in topics.values():
            of_topic = [each for each in wanted if each.exchange == topic.name]
            present = await self.read(topic, [queues[each.queue] for each in of_topic])
            writes = [self._subscribe(topic, queues[each.queue], each, present.get(each.queue)) for each in of_topic]
            has_written |= any(await all_of(writes))
        return has_written

    async def _admit(self, queue: AwsTarget, topics: list[AwsTarget]) -> bool:
        policy = policy_of(queue)
        if not (missing := [topic.arn for topic in topics if not policy.allows(topic.arn)]):
            return False
        text = policy.with_topics(queue.arn, missing)
        try:
            await self._server.ask("sqs", "SetQueueAttributes", QueueUrl=queue.address, Attributes={"Policy": text})
        except CallRefused as error:
            raise TopologyError(
                f"SQS refuses the policy of queue {queue.name!r}, which would have {len(text):,} bytes: {error}. If it "
                "is too large, bind the queue to fewer exchanges, or admit them all by one statement with a wildcard"
            ) from None
        return True

    async def _subscribe(
        self, topic: AwsTarget, queue: AwsTarget, wanted: WantedSubscription, present: SnsSubscription | None
    ) -> bool:
        clauses = frozenset[Clause]().union(*wanted.filters.values())
        try:
            if present is None:
                filtered = {} if clauses >= EVERYTHING else {"FilterPolicy": to_policy(clauses)}
                await self._server.ask(
                    "sns",
                    "Subscribe",
                    TopicArn=topic.arn,
                    Protocol="sqs",
                    Endpoint=queue.arn,
                    Attributes={"RawMessageDelivery": "true", **filtered},
                )
            elif present.clauses is None or includes(present.clauses, clauses):
                return False
            else:
                await self._set_filter(present, present.clauses | clauses)
        except CallRefused as error:
            if present is None and await self.read(topic, [queue]):
                return True  # another program has subscribed it meanwhile, with another filter
            keys = ", ".join(repr(binding.key) for binding in wanted.filters)
            raise TopologyError(
                f"SNS refuses the bindings of {queue.name!r} to {topic.name!r} on {keys}: {error}. If the filter is "
                "too complex, bind fewer and wider patterns"
            ) from None
        return True

    async def _set_filter(self, subscription: SnsSubscription, clauses: Filter) -> None:
        await self._server.ask(
            "sns",
            "SetSubscriptionAttributes",
            SubscriptionArn=subscription.arn,
            AttributeName="FilterPolicy",
            AttributeValue=to_policy(clauses),
        )


def policy_of(queue: AwsTarget) -> QueuePolicy:
    return QueuePolicy(queue.attributes.get("Policy", ""))


class QueuePolicy:
    """The statement in a queue's policy that lets topics send to it.

    Source: SNS Developer Guide, "Subscribing an Amazon SQS queue to an Amazon SNS topic". All topics stand in one
    condition, as a policy holds only 10 (SQS Developer Guide, on the limits of policies).
    """

    def __init__(self, text: str) -> None:
        self._document: dict[str, Any] = json.loads(text) if text else {"Version": "2012-10-17"}
        self._statements: list[dict[str, Any]] = _as_list(self._document.get("Statement"))

    @property
    def foreign_statements(self) -> list[dict[str, Any]]:
        return [each for each in self._statements if each.get("Sid") != STATEMENT_ID]

    @property
    def topics(self) -> list[str]:
        """ARNs in the statement of acemq."""
        return [arn for each in self._statements if each.get("Sid") == STATEMENT_ID for arn in _sources(each)]

    def allows(self, topic: str) -> bool:
        """Whether a statement lets the topic send. It may be one that another tool has written."""
        return any(_allows(statement, topic) for statement in self._statements)

    def with_topics(self, queue_arn: str, topics: Iterable[str]) -> str:
        """Return the text of a policy that allows these topics, too."""
        own = {
            "Sid": STATEMENT_ID,
            "Effect": "Allow",
            "Principal": {"Service": _SNS},
            "Action": "sqs:SendMessage",
            "Resource": queue_arn,
            "Condition": {"ArnEquals": {"aws:SourceArn": sorted({*self.topics, *topics})}},
        }
        return json.dumps({**self._document, "Statement": [*self.foreign_statements, own]}, separators=(",", ":"))


def _allows(statement: dict[str, Any], topic: str) -> bool:
    principal = statement.get("Principal")
    principals = cast("dict[str, Any]", principal).values() if isinstance(principal, dict) else [principal]
    conditions: dict[str, dict[str, object]] = statement.get("Condition") or {}
    account = topic.split(":")[4]
    return (
        statement.get("Effect") == "Allow"
        and any(name in (_SNS, "*") for names in principals for name in _as_list(names))
        and any(fnmatchcase("sqs:sendmessage", action.lower()) for action in _as_list(statement.get("Action")))
        and (
            any(fnmatchcase(topic, source) for source in _sources(statement))
            # Other conditions are not evaluated, so they allow nothing.
            or all(
                test in ("StringEquals", "StringLike")
                and key.lower() in _ACCOUNT_KEYS
                and account in _as_list(accounts)
                for test, condition in conditions.items()
                for key, accounts in condition.items()
            )
        )
    )


def _sources(statement: dict[str, Any]) -> list[str]:
    return [
        arn
        for test, condition in statement.get("Condition", {}).items()
        for key, arns in condition.items()
        if key.lower() == "aws:sourcearn" and "Not" not in test
        for arn in _as_list(arns)
    ]


def _as_list(value: object) -> list[Any]:
    """A policy may leave out the brackets of a list with one item."""
    if isinstance(value, list):
        return [*cast("Iterable[Any]", value)]
    return [] if value is None else [value]
