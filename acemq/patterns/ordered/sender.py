"""Sends to an ordered queue: each message goes to the partition of its key, after the earlier ones of that key."""

from collections import defaultdict, deque
from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from itertools import islice
from typing import cast

from acemq._util.checks import check_option_names
from acemq._util.murmur import murmur2
from acemq.codec import Codecs
from acemq.core.headers import Headers
from acemq.core.optional_parts import PARTITION_KEY
from acemq.engine.connection import runtime_of
from acemq.engine.publishing import (
    PUBLISH_OPTIONS,
    DeclaredClasses,
    Draft,
    Encoder,
    MessageAddress,
    PublishOptions,
    Receipt,
    check_collected,
    receipts_or_raise,
)
from acemq.engine.telemetry import text_of
from acemq.errors import (
    BatchPublishError,
    ClosedError,
    ConfigurationError,
    PublishingPausedError,
    PublishRefusedError,
)
from acemq.patterns.base.partition_count import CountCheck
from acemq.patterns.base.partition_keys import hash_of, key_headers, queues_of
from acemq.patterns.base.targets import ordered_target, place_on_kafka
from acemq.patterns.ordered.partition import OrderedCounters
from acemq.patterns.ordered.settings import OrderedSettings
from acemq.patterns.ordered.topics import (
    checks_count,
    external_advice,
    writes_its_topic,
)
from acemq.stores.outbox import storable_key

MAX_UNCONFIRMED = 1_000
"""Messages of `send_many` that are read before the first one is confirmed."""
_OF_THE_BATCH = ("timeout", "transaction")
_NOT_SENT: Exception = PublishRefusedError("not sent")


class OrderedSender[T]:
    """The sending part of an `OrderedQueue`, whose methods say what each call promises."""

    def __init__(self, described: OrderedSettings[T], counters: OrderedCounters) -> None:
        self._described = described
        self._counters = counters
        self._name = described.name
        self._queues = queues_of(described.name, described.count)
        self._declared = DeclaredClasses(described.payload)
        self._runtime = runtime_of(described.connection)
        self._encoder = self._runtime.producer.encoder
        self._count = CountCheck(self._runtime, described.name, described.count) if checks_count(described) else None

    def partition_of(self, key: str | bytes) -> int:
        return self.hash_of(key) % len(self._queues)

    def hash_of(self, key: str | bytes) -> int:
        return hash_of(key, self._encoder.hash_key)

    async def send(self, payload: T, key: str | bytes | None, options: PublishOptions) -> Receipt:
        options = self._with_codec(options)
        codecs = _codecs_of(options, self._encoder)
        given_key = key
        key = self.key_of(payload) if key is None else key
        queue, headers = self._route(key, given_key, codecs, self._encoder.hash_key)
        checked = _check_order(options) if options else None
        check = None
        if self._count is not None and self._count.holds_back():
            check = partial(self._count.before_write, options)
        receipt = await self._runtime.producer.publish(
            "", queue, payload, checked, reserved_headers=headers, declared=self._declared, before_write=check
        )
        self._counters.sent += 1
        if self._count is not None:
            self._count.note_sent()
        return receipt

    def address_of(
        self, payload: T, key: str | bytes | None, options: PublishOptions, encoder: Encoder
    ) -> MessageAddress:
        options = self._with_codec(options)
        given_key = key
        key = self.key_of(payload) if key is None else key
        codecs = _codecs_of(options, encoder)
        queue, headers = self._route(key, given_key, codecs, encoder.hash_key)
        stored_key = storable_key(key)
        if encoder.may_stand_for_kafka and self._relay_needs_place(key, stored_key, codecs):
            on_kafka = self._route(key, given_key, codecs, murmur2)
            headers = {**headers, **place_on_kafka(*on_kafka, self._target_of(key, murmur2))}
        target = self._target_of(key, encoder.hash_key)
        return MessageAddress("", queue, _check_order(options), stored_key, target, headers, self._declared)

    def _target_of(self, key: str | bytes, hash_key: Callable[[bytes], int] | None) -> str | None:
        # An `App` asks a queue that has no broker, so only the hash tells whether a topic takes the message.
        is_ordinary = self._described.source is None or (hash_key is None and writes_its_topic(self._described))
        if is_ordinary and not self._described.moves_keys:
            return ordered_target(len(self._queues), hash_of(key, hash_key))
        return None

    def _relay_needs_place(self, key: str | bytes, stored_key: str, codecs: Codecs) -> bool:
        """Whether a relay on Kafka could not place a record by its stored key."""
        if self._described.source is not None:
            return writes_its_topic(self._described)
        if self._described.moves_keys:  # Its records have no target, which would tell the number of partitions.
            return True
        return codecs.encrypts or key != (stored_key.encode() if isinstance(key, bytes) else stored_key)

    def _with_codec(self, options: PublishOptions) -> PublishOptions:
        """Add the codec of the queue, unless the call has its own."""
        codecs = self._described.codecs
        return options if codecs is None or options.get("codec") is not None else {**options, "codec": codecs}

    def _route(
        self, key: str | bytes, given_key: str | bytes | None, codecs: Codecs, hash_key: Callable[[bytes], int] | None
    ) -> tuple[str, Headers]:
        """Return the queue or topic that takes a key's messages, and the headers with which the key travels."""
        key_hash = hash_of(key, hash_key)
        headers = key_headers(self._name, key_hash, given_key, codecs)
        if hash_key is not None:
            headers = {**headers, PARTITION_KEY: key_hash if codecs.encrypts else key}
            if (source := self._described.source) is not None:
                if not writes_its_topic(self._described):
                    advice = external_advice(source.topic)
                    raise ConfigurationError(f"ordered queue {self._name!r} only reads {source.topic!r}. {advice}")
                return source.topic, headers
        return self._queues[key_hash % len(self._queues)], headers

    async def send_many(self, payloads: Iterable[T], options: PublishOptions) -> list[Receipt]:
        options = self._with_codec(_check_order(options))
        if options.keys() & {"message_id", "envelope"}:
            raise ConfigurationError("message_id and envelope belong to one message; send_many gives each its own id")
        results: list[Receipt | Exception] = []
        failed: dict[str | bytes, Exception] = {}
        source = check_collected("payloads", payloads)
        while window := list(islice(source, MAX_UNCONFIRMED)):
            results.extend(await self._send_window(window, options, failed))
        return receipts_or_raise(results)

    async def _send_window(
        self, payloads: list[T], options: PublishOptions, failed: dict[str | bytes, Exception]
    ) -> list[Receipt | Exception]:
        results: list[Receipt | Exception] = [_NOT_SENT] * len(payloads)
        waiting: dict[str | bytes, deque[int]] = {}
        for at, payload in enumerate(payloads):
            try:
                key = self.key_of(payload)
                self.partition_of(key)
            except ConfigurationError as error:
                results[at] = error
                continue
            waiting.setdefault(key, deque()).append(at)
        while waiting:
            for key in waiting.keys() & failed.keys():
                for at in waiting.pop(key):
                    results[at] = _not_sent_after(key, failed[key])
            heads = {key: places.popleft() for key, places in waiting.items()}
            waiting = {key: places for key, places in waiting.items() if places}
            if not heads:
                break
            sent = await self._send_heads([(key, payloads[at]) for key, at in heads.items()], options)
            for (key, at), result in zip(heads.items(), sent, strict=True):
                results[at] = result
                if isinstance(result, Exception):
                    failed[key] = result
                else:
                    self._counters.sent += 1
        return results

    async def _send_heads(
        self, heads: list[tuple[str | bytes, T]], options: PublishOptions
    ) -> list[Receipt | Exception]:
        """Send at most one message of each key, so that their order does not matter."""
        if "transaction" in options:
            return await self._send_heads_in_transaction(heads, options)
        return await self._send_batch(heads, options)

    async def _send_batch(
        self, heads: Iterable[tuple[str | bytes, T]], options: PublishOptions
    ) -> list[Receipt | Exception]:
        each = cast("PublishOptions", {name: value for name, value in options.items() if name not in _OF_THE_BATCH})
        codecs = _codecs_of(options, self._encoder)
        drafts: list[Draft] = []
        for key, payload in heads:
            queue, headers = self._route(key, None, codecs, self._encoder.hash_key)
            draft = Draft("", queue, payload, **each)
            draft.reserved_headers = headers
            draft.declared = self._declared
            drafts.append(draft)
        check = None if self._count is None else partial(self._count.before_write, options)
        sending = self._runtime.producer.publish_batch(drafts, options, before_write=check)
        results = await _results_of(sending, len(drafts))
        if self._count is not None and any(isinstance(result, Receipt) for result in results):
            self._count.note_sent()
        return results

    async def _send_heads_in_transaction(
        self, heads: list[tuple[str | bytes, T]], options: PublishOptions
    ) -> list[Receipt | Exception]:
        """Send to one partition after the other, as a transaction takes one statement at a time."""
        self._encoder.check("", self._queues[0], options)  # a wrong option fails the whole call
        by_partition: defaultdict[int, dict[str | bytes, T]] = defaultdict(dict)
        for key, payload in heads:
            by_partition[self.partition_of(key)][key] = payload
        results: dict[str | bytes, Receipt | Exception] = {}
        for _, payloads in sorted(by_partition.items()):
            results.update(zip(payloads, await self._send_batch(payloads.items(), options), strict=True))
        return [results[key] for key, _ in heads]

    def key_of(self, payload: T) -> str | bytes:
        read = self._described.key
        if read is None:
            raise ConfigurationError(f"{self._name!r} has no keyed_by(…), so a message needs key=")
        try:
            key = read(payload)
        except Exception as error:
            raised = f"{type(error).__name__}: {text_of(error)}"
            raise ConfigurationError(
                f"keyed_by of {self._name!r} raised {raised}, so the message has no key"
            ) from error
        return key


def _check_order(options: PublishOptions) -> PublishOptions:
    """Refuse options with which a later message could pass an earlier one."""
    check_option_names("send", options, PUBLISH_OPTIONS)
    for option in ("delay", "priority"):
        if option in options:
            raise ConfigurationError(f"{option}= lets messages pass each other, and an ordered queue keeps their order")
    return options


async def _results_of(sending: Awaitable[list[Receipt]], count: int) -> list[Receipt | Exception]:
    try:
        return list(await sending)
    except BatchPublishError as error:
        return list(error.results)
    except (PublishingPausedError, ClosedError) as error:
        return [error] * count  # the results of earlier messages are reported with these


def _codecs_of(options: PublishOptions, encoder: Encoder) -> Codecs:
    codec = options.get("codec")
    return encoder.codecs if codec is None else Codecs.of(codec)


def _not_sent_after(key: str | bytes, because: Exception) -> PublishRefusedError:
    return PublishRefusedError(f"not sent, as the message of key {key!r} before it failed: {because}")
