"""Checks whether a topic has a subscription for a routing key. SNS itself accepts a message that reaches no queue."""

from __future__ import annotations

from contextlib import suppress
from typing import NamedTuple

from acemq.core.transport import AccessDenied, ExchangeMissing
from acemq.errors import CapabilityError

from .directory import AwsDirectory, AwsTarget, all_of
from .filters import EVERYTHING, Filter, from_policy, passes
from .reconnector import Answer, AwsReconnector

MAX_AGE_SECONDS = 300.0
MAX_AGE_FOR_REFUSAL_SECONDS = 5.0


class TopicListing(NamedTuple):
    at: float
    clauses: Filter | None
    """Those of all subscriptions. `None`: the role or user may not read them."""


class TopicRoutes:
    def __init__(self, server: AwsReconnector, directory: AwsDirectory) -> None:
        self._server, self._directory = server, directory
        self._listings: dict[str, TopicListing] = {}
        self._version = 0

    def is_unknown(self, topic: AwsTarget) -> bool:
        listing = self._listings.get(topic.arn)
        return listing is not None and listing.clauses is None and self._server.time() - listing.at < MAX_AGE_SECONDS

    def forget(self) -> None:
        """Call it after a change of subscriptions."""
        self._listings = {}
        self._version += 1

    async def reaches_queue(self, topic: AwsTarget, key: str, until: float) -> bool:
        """Raises `CapabilityError` if that cannot be known."""
        listing = self._listings.get(topic.arn)
        if listing is not None:
            is_routed = listing.clauses is not None and passes(listing.clauses, key)
            if self._server.time() - listing.at >= (MAX_AGE_SECONDS if is_routed else MAX_AGE_FOR_REFUSAL_SECONDS):
                listing = None
            elif is_routed:
                return True
        if listing is None:
            listing = await self._list_once(topic, until)
        if listing.clauses is None:
            raise CapabilityError(
                "this role or user of aws",
                "the rights sns:ListSubscriptionsByTopic and sns:GetSubscriptionAttributes",
                "mandatory=True",
                "Allow them, or publish with mandatory=False",
            )
        return passes(listing.clauses, key)

    async def _list_once(self, topic: AwsTarget, until: float) -> TopicListing:
        return await self._directory.share((topic.arn, self._version), lambda: self._list(topic), until)

    async def _list(self, topic: AwsTarget) -> TopicListing:
        listings, clauses = self._listings, None  # after `forget`, the result goes to the discarded dict
        with suppress(AccessDenied):
            subscriptions = await list_subscriptions(self._server, topic.arn)
            filters = await all_of([self._filter_of(each["SubscriptionArn"]) for each in subscriptions])
            clauses = Filter().union(*filters)
        listings[topic.arn] = listing = TopicListing(self._server.time(), clauses)
        return listing

    async def _filter_of(self, subscription: str) -> Filter:
        """A filter that cannot be read or understood counts as a match."""
        try:
            clauses = await read_filter(self._server, subscription)
        except ExchangeMissing:
            return Filter()
        except AccessDenied:  # such as a subscription of another account
            return EVERYTHING
        return EVERYTHING if clauses is None else clauses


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
    attributes = (await server.ask("sns", "GetSubscriptionAttributes", SubscriptionArn=subscription))["Attributes"]
    clauses = from_policy(attributes.get("FilterPolicy", ""))
    return None if attributes.get("FilterPolicyScope") == "MessageBody" and clauses != EVERYTHING else clauses
