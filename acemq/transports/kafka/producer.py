"""Writes records, and waits until all replicas in sync have them."""

import asyncio
from collections.abc import Collection, Sequence
from functools import partial

from confluent_kafka import KafkaError, KafkaException, Message, Producer

from acemq.core.reasons import no_answer
from acemq.core.transport import (
    ROUTED,
    AccessDenied,
    Blocked,
    MessageRefused,
    MessageTooLarge,
    Published,
    PublishResult,
    TimedOut,
    TransportError,
    Unroutable,
)
from acemq.errors import AcemqError
from acemq.transports.base.events import TimedEvent

from .admin import CALL_SECONDS, Admin
from .clients import POLL_SECONDS, Clients, ClientThread, error_in, is_denied, log
from .records import NewRecord

_SETTINGS = {
    # An idempotent producer keeps the order of a partition, also behind a record whose caller has stopped waiting.
    "enable.idempotence": True,
    "acks": "all",
    "partitioner": "murmur2_random",
    "linger.ms": 0,
    "sticky.partitioning.linger.ms": 0,  # Otherwise one process would get a whole burst of messages without keys.
    "message.timeout.ms": 30_000,
    "message.max.bytes": 100_000_000,  # The publisher checks the size, and a copy may be larger.
    # A topic refuses a batch above its limit for one message, and the next batch would pass the refused records.
    "batch.size": 60_000,
    # Only this refresh tells the client of an added partition, or of a right that was granted.
    "topic.metadata.refresh.interval.ms": 5_000,
    "metadata.max.age.ms": 900_000,  # By default, it would shrink with that interval.
}
_FLUSH_SECONDS = 2.0
"""Time for the records of a producer that is replaced. Only those for a node that it cannot reach should fail."""
_TOO_LARGE = ("MSG_SIZE_TOO_LARGE", "RECORD_LIST_TOO_LARGE")
_OF_A_BATCH = (*_TOO_LARGE, "INVALID_RECORD", "_INVALID_DIFFERENT_RECORD")
"""The broker refuses a whole batch with these errors, although they may apply to one record, or to none."""
_NO_TOPIC = ("UNKNOWN_TOPIC_OR_PART", "_UNKNOWN_TOPIC", "_UNKNOWN_PARTITION")


class _Sending:
    """The records of one call. An answer is `None` if the broker has stored the record."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.answers: dict[int, KafkaError | None] = {}
        self.answered = TimedEvent()


class _ProducerThread(ClientThread[Producer]):
    def __init__(self, clients: Clients, unanswered: set[_Sending], *, is_alone: bool) -> None:
        self.has_answered = TimedEvent()
        """Set when it has stopped, and none of its records waits any more."""
        self.topics: set[str] = set()
        """The client has written to these topics."""
        self._unanswered = unanswered
        self._is_replaced = False
        fixed = {"batch.num.messages": 1} if is_alone else {}
        super().__init__(clients, Producer, "writes to Kafka", _SETTINGS, fixed)

    def send(self, records: Sequence[NewRecord]) -> _Sending:
        sending = _Sending(len(records))
        self._unanswered.add(sending)
        produce = self.client.produce
        for at, each in enumerate(records):
            self.topics.add(each.topic)
            answer = partial(self._answer, sending, at)
            try:
                produce(each.topic, each.value, each.key, each.partition, answer, headers=each.headers)
            except KafkaException as error:
                answer(error_in(error), None)
            except BufferError:
                answer(KafkaError(KafkaError.THROTTLING_QUOTA_EXCEEDED, "the client's buffer is full"), None)
        return sending

    def retire(self) -> None:
        """Stop after the waiting records. The next write makes a new producer."""
        self._is_replaced = True
        self.stop()

    def _answer(self, sending: _Sending, at: int, error: KafkaError | None, _: Message | None) -> None:
        sending.answers[at] = error
        if len(sending.answers) == sending.count:
            self._post(self._finish, sending)

    def _finish(self, sending: _Sending) -> None:
        self._unanswered.discard(sending)
        sending.answered.set()

    def _step(self) -> None:
        try:
            self.client.poll(POLL_SECONDS)
        except KafkaException as error:  # The client raises a fatal error, and does not pass it to the callback.
            self._on_error(error_in(error))

    def _on_error(self, error: KafkaError) -> None:
        if error.fatal():
            log.warning("Kafka's producer has failed, and is replaced: %s", error.str())
            self._post(self.stop)

    def _start_anew(self) -> None:
        self._post(self.retire)

    def _close(self) -> None:
        try:
            if self._is_replaced:
                self.client.flush(_FLUSH_SECONDS)
            self.client.purge()
            self.client.flush(1)
        finally:
            self._post(self.has_answered.set)


class RecordWriter:
    """The producers of a transport. They are made at their first use, and again after one has stopped."""

    def __init__(self, clients: Clients, admin: Admin) -> None:
        self._clients = clients
        self._admin = admin
        self._producers: dict[bool, _ProducerThread] = {}
        self._unanswered: set[_Sending] = set()
        self._turn = asyncio.Lock()
        """Keeps the order of the writes that wait for a new producer."""
        self._loop = asyncio.get_running_loop()

    @property
    def outstanding(self) -> int:
        return sum(each.count - len(each.answers) for each in list(self._unanswered))

    async def write(self, records: Sequence[NewRecord], within: float) -> list[PublishResult]:
        """Return a result for each record. One without an answer in time may still be stored."""
        if not records:
            return []
        deadline = self._loop.time() + within
        answers = await self._send(records, within, is_alone=False)
        if len(answers) == len(records) and not any(answers.values()):
            return [ROUTED] * len(records)
        if doubted := sorted(at for at, error in answers.items() if error and error.name() in _OF_A_BATCH):
            again = await self._send([records[at] for at in doubted], deadline - self._loop.time(), is_alone=True)
            for at in doubted:
                del answers[at]
            answers |= {doubted[at]: error for at, error in again.items()}
        late = PublishResult(Published.FAILED, TimedOut(f"{self._clients.address}: {no_answer(within)}"))
        return [
            await self._result_of(record, answers[at], deadline) if at in answers else late
            for at, record in enumerate(records)
        ]

    async def write_all(self, records: Sequence[NewRecord]) -> None:
        """Write records of the transport's own. Raises the first error."""
        for result in await self.write(records, CALL_SECONDS):
            if result.error is not None:
                raise result.error

    def note_created(self, topics: Collection[str]) -> None:
        """Replace each producer that knows an earlier topic of such a name. It would write by what it knows of that."""
        for producer in self._producers.values():
            if not producer.topics.isdisjoint(topics):
                producer.retire()

    async def wait_for_answers(self) -> None:
        for sending in list(self._unanswered):
            await sending.answered.wait()

    async def _send(
        self, records: Sequence[NewRecord], within: float, *, is_alone: bool
    ) -> dict[int, KafkaError | None]:
        deadline = self._loop.time() + within
        async with self._turn:
            producer = self._producers.get(is_alone)
            if producer is None or producer.is_stopping:
                # The records of a new producer must not pass those that the old one still sends.
                if producer is not None and not await producer.has_answered.wait(deadline - self._loop.time()):
                    return {}
                producer = _ProducerThread(self._clients, self._unanswered, is_alone=is_alone)
                self._producers[is_alone] = producer
            sending = producer.send(records)
        await sending.answered.wait(deadline - self._loop.time())
        return sending.answers.copy()

    async def _result_of(self, record: NewRecord, error: KafkaError | None, deadline: float) -> PublishResult:
        if error is None:
            return ROUTED
        topic = f"topic {record.topic!r}"
        if error.name() in _TOO_LARGE:
            limit = await self._limit_of(record.topic, deadline)
            text = (
                f"it has {record.size:,} bytes with its headers, more than max.message.bytes of {topic} allows. Raise "
                "that, or send the payload with a claim check"
            )
            return refused(MessageTooLarge(text, size=record.size, limit=limit or record.size - 1))
        if error.name() in _OF_A_BATCH:
            advice = ". A compacted topic needs a key" if record.key is None else ""
            return refused(MessageRefused(f"{topic} refuses the record: {error.str()}{advice}"))
        if error.name() == "_UNKNOWN_PARTITION" and record.partition > 0:
            text = f"partition {record.partition} of {topic} is unknown; if it is new, send again in a few seconds"
            return refused(TransportError(text))
        if error.name() in _NO_TOPIC:
            return PublishResult(Published.UNROUTABLE, Unroutable(f"there is no {topic} any more"))
        if is_denied(error) or "authorization failed" in error.str():
            return refused(AccessDenied(f"Kafka denies this user the right to write to {topic}; ask for it"))
        if error.name() == "THROTTLING_QUOTA_EXCEEDED":
            return refused(Blocked(error.str()))
        kind = TimedOut if "TIMED_OUT" in error.name() else TransportError
        return PublishResult(Published.FAILED, kind(f"{topic} has not confirmed the record: {error.str()}"))

    async def _limit_of(self, topic: str, deadline: float) -> int | None:
        try:
            async with asyncio.timeout_at(deadline):
                return int((await self._admin.settings_of([topic]))[topic]["max.message.bytes"])
        except AcemqError, TimeoutError, KeyError:
            return None


def refused(error: AcemqError) -> PublishResult:
    return PublishResult(Published.REFUSED, error)
