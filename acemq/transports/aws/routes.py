"""Checks whether a topic has a subscription for a message. SNS itself accepts a message that reaches no queue.

A filter on the body counts as a match, as does a rule that acemq cannot evaluate, such as `cidr`. The filters are
cached. Until they are read again, a new subscriber misses messages whose header did not fit into the attributes.
"""

import operator
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

import msgspec

from acemq.core.transport import AccessDenied, ExchangeMissing
from acemq.errors import CapabilityError

from .directory import AwsDirectory, AwsTarget, all_of
from .envelope import Attributes
from .filters import EVERYTHING, Filter, from_policy
from .reconnector import Answer, AwsReconnector

MAX_AGE_SECONDS = 300.0
MAX_AGE_FOR_CHOICE_SECONDS = 30.0
"""Greatest age of a listing that decides among more headers than fit.

A topic may need it for each message, and SNS throttles listings.
"""
MAX_AGE_FOR_REFUSAL_SECONDS = 5.0

type FilterPolicy = Mapping[str, list[Any]]
"""The rules for each attribute, of which one must hold. `$or` has policies instead. The empty one matches all."""

_COMPARISONS: dict[str, Callable[[float, float], bool]] = {
    "=": operator.eq,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}


class TopicListing(NamedTuple):
    at: float
    policies: list[FilterPolicy] | None
    """The filter policies of all subscriptions. `None`: the role or user may not read them."""
    filtered: frozenset[str] = frozenset()
    """The attributes on which they depend."""

    def reaches_subscriber(self, attributes: Attributes) -> bool:
        """Raises `CapabilityError` if that cannot be known."""
        if self.policies is None:
            raise CapabilityError(
                "this role or user of aws",
                "the rights sns:ListSubscriptionsByTopic and sns:GetSubscriptionAttributes",
                "mandatory=True",
                "Allow them, or publish with mandatory=False",
            )
        return any(may_match(policy, attributes) for policy in self.policies)


class TopicRoutes:
    def __init__(self, server: AwsReconnector, directory: AwsDirectory) -> None:
        self._server = server
        self._directory = directory
        self._listings: dict[str, TopicListing] = {}
        self._version = 0

    def is_unknown(self, topic: AwsTarget) -> bool:
        listing = self._listings.get(topic.arn)
        return listing is not None and listing.policies is None and self._server.time() - listing.at < MAX_AGE_SECONDS

    def forget(self) -> None:
        """Call it after a change of subscriptions."""
        self._listings = {}
        self._version += 1

    async def listing_of(
        self, topic: AwsTarget, until: float, *, to_refuse: bool = False, to_choose: bool = False
    ) -> TopicListing:
        """It must be more recent `to_refuse` a message by it, or `to_choose` the headers that become attributes."""
        max_age = MAX_AGE_FOR_CHOICE_SECONDS if to_choose else MAX_AGE_SECONDS
        listing = self._listings.get(topic.arn)
        max_age = MAX_AGE_FOR_REFUSAL_SECONDS if to_refuse else max_age
        if listing is not None and self._server.time() - listing.at < max_age:
            return listing
        return await self._directory.share((topic.arn, self._version), lambda: self._list(topic), until)

    async def _list(self, topic: AwsTarget) -> TopicListing:
        policies = None
        listings = self._listings  # after `forget`, the result goes to the discarded dict
        with suppress(AccessDenied):
            subscriptions = await list_subscriptions(self._server, topic.arn)
            found = await all_of([self._policy_of(each["SubscriptionArn"]) for each in subscriptions])
            policies = [policy for policy in found if policy is not None]
        filtered = frozenset(name for policy in policies or () for name in names_in(policy))
        listings[topic.arn] = listing = TopicListing(self._server.time(), policies, filtered)
        return listing

    async def _policy_of(self, subscription: str) -> FilterPolicy | None:
        """`None`: the subscription has ended. A filter that cannot be read, or is one on the body, matches all."""
        try:
            text, is_on_body = await _read_policy(self._server, subscription)
            return {} if is_on_body else msgspec.json.decode(text, type=FilterPolicy)
        except ExchangeMissing:
            return None
        except AccessDenied, msgspec.DecodeError:  # such as a subscription of another account
            return {}


async def list_subscriptions(server: AwsReconnector, topic: str) -> list[Answer]:
    """Return the confirmed subscriptions. The others have a text in place of their ARN (Subscribe)."""
    found: list[Answer] = []
    page: dict[str, str] = {}
    while True:
        answer = await server.ask("sns", "ListSubscriptionsByTopic", TopicArn=topic, **page)
        found += (each for each in answer.get("Subscriptions", ()) if each["SubscriptionArn"].startswith("arn:"))
        if not answer.get("NextToken"):
            return found
        page = {"NextToken": answer["NextToken"]}


async def read_filter(server: AwsReconnector, subscription: str) -> Filter | None:
    """`None`: acemq has not written this filter."""
    text, is_on_body = await _read_policy(server, subscription)
    clauses = from_policy(text)
    return None if is_on_body and clauses != EVERYTHING else clauses


async def _read_policy(server: AwsReconnector, subscription: str) -> tuple[str, bool]:
    attributes = (await server.ask("sns", "GetSubscriptionAttributes", SubscriptionArn=subscription))["Attributes"]
    return attributes.get("FilterPolicy") or "{}", attributes.get("FilterPolicyScope") == "MessageBody"


def may_match(policy: FilterPolicy, attributes: Attributes) -> bool:
    """Evaluate a filter policy of SNS, also one of another program. A rule that is not understood counts as a match.

    Source: SNS Developer Guide, "Amazon SNS subscription filter policies" and "Key matching".
    """
    return all(
        any(may_match(rule, attributes) if name == "$or" else _may_hold(rule, attributes.get(name)) for rule in rules)
        for name, rules in policy.items()
    )


def names_in(policy: FilterPolicy) -> Iterator[str]:
    """Yield the attributes on which the policy depends."""
    for name, rules in policy.items():
        yield from (each for choice in rules for each in names_in(choice)) if name == "$or" else (name,)


def _may_hold(rule: Any, attribute: Mapping[str, str] | None) -> bool:
    if attribute is None:
        return bool(rule == {"exists": False})
    value = attribute["StringValue"]
    match attribute["DataType"], rule:
        case _, {"exists": bool(exists)}:
            return exists
        case "String", str(text):
            return value == text
        case "String", {"anything-but": str(text)}:
            return value != text
        case "String", {"anything-but": [*texts]}:
            return value not in texts
        case "String", {"equals-ignore-case": str(text)}:
            return value.casefold() == text.casefold()
        case "String", {"prefix": str(text)}:
            return value.startswith(text)
        case "String", {"suffix": str(text)}:
            return value.endswith(text)
        case "Number", {"numeric": [str(test), int(number) | float(number)]} if test in _COMPARISONS:
            return _COMPARISONS[test](float(value), number)
        case _:
            return True
