"""The statement in a queue's policy that lets topics send to it.

Source: SNS Developer Guide, "Subscribing an Amazon SQS queue to an Amazon SNS topic". All topics stand in one
condition, as a policy holds only 10 (SQS Developer Guide, on the limits of policies).
"""

import json
from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import Any, cast

STATEMENT_ID = "acemq"
_SNS = "sns.amazonaws.com"
_ACCOUNT_KEYS = ("aws:sourceaccount", "aws:sourceowner")


class QueuePolicy:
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
