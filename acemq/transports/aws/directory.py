"""Finds the queues and topics at AWS that names stand for, and remembers them."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Coroutine, Hashable, Iterable, Mapping
from contextlib import suppress
from hashlib import sha256
from typing import Any

import msgspec

from acemq._util.dicts import drop_oldest
from acemq.core.transport import AccessDenied, Capabilities, ExchangeMissing, Kind, QueueMissing

from .capabilities import GROUP_ID, MAX_QUEUE_NAME_LENGTH, MAX_TOPIC_NAME_LENGTH, of_queue, of_topic
from .reconnector import CALL_SECONDS, AwsReconnector

MAX_KNOWN_TARGETS = 10_000

FIFO_SUFFIX = ".fifo"
_ILLEGAL = re.compile(r"[^A-Za-z0-9_-]")
_TOPIC_ARN = re.compile(r"arn:[a-z-]+:sns:[a-z0-9-]+:[0-9]{12}:[A-Za-z0-9_-]+(\.fifo)?")


class AwsTarget(msgspec.Struct, frozen=True, eq=False):
    """A queue or topic, as it was when it was read."""

    kind: Kind
    name: str
    address: str
    """URL of the queue, or ARN of the topic."""
    arn: str
    is_fifo: bool
    attributes: Mapping[str, str]
    can: Capabilities


class AwsDirectory:
    def __init__(self, server: AwsReconnector) -> None:
        self.known: dict[tuple[Kind, str], AwsTarget] = {}
        self._server = server
        self._account = server.options.account
        self._shared: dict[Hashable, asyncio.Task[Any]] = {}

    def name_at_aws(self, kind: Kind, name: str, *, is_fifo: bool) -> str:
        return name_at_aws(kind, name, prefix=self._server.options.prefix, is_fifo=is_fifo)

    async def find(self, kind: Kind, name: str, until: float) -> AwsTarget:
        """Return what is known, or ask AWS. Raises `QueueMissing` or `ExchangeMissing`."""
        if (known := self.known.get((kind, name))) is not None:
            return known
        return await self.refresh(kind, name, until)

    async def refresh(self, kind: Kind, name: str, until: float) -> AwsTarget:
        """Ask AWS, once for all callers that do so now."""
        return await self.share((kind, name), lambda: self._read(kind, name), until)

    async def read(self, kind: Kind, name: str) -> AwsTarget:
        """Ask AWS, even if the answer is known."""
        return await self._server.retry(lambda: self._read(kind, name), self._server.time() + CALL_SECONDS)

    async def read_if_present(self, kind: Kind, name: str) -> AwsTarget | None:
        with suppress(QueueMissing, ExchangeMissing):
            return await self.read(kind, name)
        return None

    async def share[T](self, key: Hashable, work: Callable[[], Coroutine[Any, Any, T]], until: float) -> T:
        """Run a lookup once for all callers that need it now. Each of them has its own time limit."""

        def join() -> Awaitable[T]:
            if (task := self._shared.get(key)) is None:
                task = self._shared[key] = self._server.track(work())
                task.add_done_callback(lambda _: self._shared.pop(key))
            return self._server.result_of(task)

        return await self._server.retry(join, until)

    def forget(self, target: AwsTarget) -> None:
        self.known.pop((target.kind, target.name), None)

    def missing(self, kind: Kind, name: str) -> QueueMissing | ExchangeMissing:
        at_aws = self.name_at_aws(kind, name, is_fifo=False)
        text = f"there is no {kind} {name!r} ({at_aws} in {self._server.region})"
        if at_aws != name and (meant := name_in(name, self._server.options.prefix)) != name:
            text += f"; write {meant!r}: acemq takes names without URL, ARN and {FIFO_SUFFIX}"
        return QueueMissing(text) if kind == "queue" else ExchangeMissing(text)

    async def _read(self, kind: Kind, name: str) -> AwsTarget:
        if (known := self.known.get((kind, name))) is not None:
            with suppress(QueueMissing, ExchangeMissing):
                return await self._describe(kind, name, known.address)
            self.forget(known)
        denial = None
        for is_fifo in (False, True):
            try:
                address = await self._address_of(kind, self.name_at_aws(kind, name, is_fifo=is_fifo))
                return await self._describe(kind, name, address)
            except QueueMissing, ExchangeMissing:
                pass
            except AccessDenied as error:
                # A policy may name only one of the two. A denial of the FIFO name alone thus says nothing.
                if is_fifo and denial is None:
                    break
                denial = denial or error
        raise denial or self.missing(kind, name)

    async def _address_of(self, kind: Kind, at_aws: str) -> str:
        server = self._server
        if kind == "queue":
            owner = {"QueueOwnerAWSAccountId": server.options.account} if server.options.account else {}
            return str((await server.call("sqs", "GetQueueUrl", QueueName=at_aws, **owner))["QueueUrl"])
        if is_topic_arn(at_aws):
            return at_aws
        if self._account is None:  # botocore's model says that this call needs no right
            self._account = (await server.call("sts", "GetCallerIdentity"))["Account"]
        return f"arn:{server.partition}:sns:{server.region}:{self._account}:{at_aws}"

    async def _describe(self, kind: Kind, name: str, address: str) -> AwsTarget:
        is_fifo = address.endswith(FIFO_SUFFIX)
        if kind == "queue":
            answer = await self._server.call("sqs", "GetQueueAttributes", QueueUrl=address, AttributeNames=["All"])
            attributes = answer["Attributes"]
            arn = attributes["QueueArn"]
            can = of_queue(attributes, is_fifo=is_fifo)
            self._account = self._account or arn.split(":")[4]
        else:
            attributes = (await self._server.call("sns", "GetTopicAttributes", TopicArn=address))["Attributes"]
            arn = address
            can = of_topic(attributes, is_fifo=is_fifo)
        self.known.pop((kind, name), None)
        self.known[kind, name] = target = AwsTarget(kind, name, address, arn, is_fifo, attributes, can)
        drop_oldest(self.known, keep=MAX_KNOWN_TARGETS)
        return target


async def all_of[T](work: Iterable[Coroutine[Any, Any, T]]) -> list[T]:
    """Run the calls concurrently. If one fails, the others end first, so that none is left behind."""
    results: list[T] = []
    for result in await asyncio.gather(*work, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result
        results.append(result)
    return results


# Names at AWS. They are stored there, so the rules never change.


def name_at_aws(kind: Kind, name: str, *, prefix: str = "", is_fifo: bool = False) -> str:
    """Return a legal name as it is. Another one gets a hash, so that names which look alike stay different."""
    if kind == "exchange" and is_topic_arn(name):
        return name
    suffix = FIFO_SUFFIX if is_fifo else ""
    room = (MAX_QUEUE_NAME_LENGTH if kind == "queue" else MAX_TOPIC_NAME_LENGTH) - len(prefix) - len(suffix)
    legal = with_legal_characters(name)
    if legal != name or not 0 < len(name) <= room:
        ending = f"-{_hash(name)[:8]}"
        legal = legal[: room - len(ending)] + ending
    return prefix + legal + suffix


def is_topic_arn(name: str) -> bool:
    """Whether an exchange is named by the ARN of its topic. The connection's account and prefix then do not apply."""
    return _TOPIC_ARN.fullmatch(name) is not None


def name_in(text: str, prefix: str) -> str:
    """Return the name that is meant by what boto3 takes: a queue's URL, an ARN, or a name with `.fifo`."""
    found = re.fullmatch(r"(?:https?://.*/|arn:.*:)?([A-Za-z0-9_-]+)(?:\.fifo)?", text)
    if found is None or found[1] == text:
        return text
    return found[1].removeprefix(prefix)


def with_legal_characters(text: str) -> str:
    return _ILLEGAL.sub("-", text)


def group_id(key: str) -> str:
    """Return the MessageGroupId for an ordering key or a tenant."""
    return key if GROUP_ID.fullmatch(key) else _hash(key)


def _hash(text: str) -> str:
    return sha256(text.encode(errors="surrogatepass")).hexdigest()
