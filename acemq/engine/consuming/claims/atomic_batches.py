"""Batches whose handler commits the work on all their messages or on none, as under `once`.

Such a batch is only a shortcut. If anything keeps it from succeeding, its deliveries return to the front of the buffer,
and each takes the path of a single message. So attempts, halts and dead letters never concern more than one message.
"""

import asyncio
import logging
import time
from collections.abc import Iterable, Mapping
from typing import Any
from weakref import WeakSet

from opentelemetry.trace import Span

from acemq._drivers.sentry import in_own_scope, within_scope
from acemq.core import headers as h
from acemq.core.ack import Ack
from acemq.core.message import Message
from acemq.core.transport import Delivery
from acemq.engine.consuming.handling.adapter import is_accepted
from acemq.engine.consuming.handling.batch import Batch
from acemq.engine.consuming.handling.batching import result_of_batch, run_hooks
from acemq.engine.consuming.handling.processor import MessageProcessor
from acemq.engine.consuming.handling.workers import Processor
from acemq.engine.consuming.receiving.subscriber import ConsumerState

log = logging.getLogger("acemq")

type _Spans = Mapping[Message[Any], Span]
type _Outcomes = Mapping[Message[Any], object]


class AtomicBatches:
    """Lets the deliveries that wait in the buffer join the one that a worker is about to start."""

    def __init__(self, messages: MessageProcessor, most: int) -> None:
        self._messages = messages
        self._most = most
        self._subscriber = messages.subscriber
        self._settlements = messages.settlements
        self._runner = messages.runner
        self._telemetry = messages.env.telemetry
        self._of_failed_batches: WeakSet[Delivery] = WeakSet()

    def gather(self, first: Delivery, worker: asyncio.Task[Any]) -> Batch[Any] | None:
        """Return a batch, which the worker must `process` at once, or `None` if the delivery is to be handled alone."""
        ready = self._subscriber.buffer.ready
        groups = self._messages.groups
        running = self._messages.workers.running
        if not ready or (message := self._admit(first)) is None:
            return None
        members = [message]
        running[worker] = ()  # Otherwise the group of the first message would count as busy.
        while ready and len(members) < self._most and (not groups.applies or groups.advance()):
            if (message := self._admit(ready[0])) is None:
                break
            members.append(message)
            ready.popleft()
        batch = Batch(members) if len(members) > 1 else None
        running[worker] = batch or first
        return batch

    def _admit(self, delivery: Delivery) -> Message[Any] | None:
        """Return the message, unless it has failed before, may have crashed a process, or must reach no handler."""
        has_failed = delivery in self._of_failed_batches or h.count(delivery.headers, h.ATTEMPT) > 1
        is_uncounted_return = delivery.deliveries is None and delivery.redelivered
        if has_failed or is_uncounted_return or self._messages.poison.unexplained(delivery) > 1:
            return None
        try:
            admitted = self._messages.admission.check(delivery)
        except Exception:  # It is raised again when the delivery is handled alone.
            return None
        return admitted if isinstance(admitted, Message) else None

    async def process(self, batch: Batch[Any], worker: asyncio.Task[Any]) -> None:
        """Acknowledge all messages of the batch, or return all to the buffer."""
        try:
            is_done = await self._try(batch, worker)
        except Exception:
            self._put_back(batch[1:])  # After a fault in acemq or in a tracer, the worker returns the first one.
            raise
        if not is_done:
            self._put_back(batch)

    async def _try(self, batch: Batch[Any], worker: asyncio.Task[Any]) -> bool:
        telemetry = self._telemetry
        spans = {each: telemetry.process_span(each) for each in batch} if telemetry.tracing else {}
        began = time.perf_counter() if telemetry.tracing or telemetry.metering else 0.0
        outcomes = await self._run(batch, spans, worker)
        if outcomes and self._subscriber.state is not ConsumerState.CLOSED:
            await self._acknowledge(outcomes, spans, began)
            return True
        for span in spans.values():
            span.end()
        return False

    async def _run(self, batch: Batch[Any], spans: _Spans, worker: asyncio.Task[Any]) -> _Outcomes:
        """Return the outcome of each message if all are accepted, and otherwise none."""
        if self._telemetry.metering:
            self._telemetry.started(len(batch))
        try:
            return await self._runner.start_task(in_own_scope(self._decode_and_call, batch, spans, worker))
        except (Exception, asyncio.CancelledError) as error:  # The path of a single message deals with each cause.
            if worker.cancelling():
                raise
            self._log_failure(batch, error)
            return {}
        finally:
            for message in batch:
                message.is_over = True
            if self._telemetry.metering:
                self._telemetry.ended(len(batch))

    async def _decode_and_call(self, batch: Batch[Any], spans: _Spans, worker: asyncio.Task[Any]) -> _Outcomes:
        if self._messages.admission.is_async:
            for message in batch:
                if await self._messages.try_decoding(message) is not None:
                    return {}
        chain = self._runner.interceptors.chain
        if chain is None:
            return await self._call(batch, spans, worker)
        passed: list[Message[Any]] = []
        for message in batch:
            if await run_hooks(message, spans.get(message), chain.before(message, worker.cancelling)) is not None:
                break
            passed.append(message)
        outcomes: _Outcomes = await self._call(batch, spans, worker) if len(passed) == len(batch) else {}
        for message in passed:
            after = chain.after(message, outcomes.get(message, Ack.release()), self._runner.handler, worker.cancelling)
            await run_hooks(message, spans.get(message), after)
        return outcomes

    async def _call(self, batch: Batch[Any], spans: _Spans, worker: asyncio.Task[Any]) -> _Outcomes:
        if any(self._settlements.is_taken_back(each.delivery) for each in batch):
            return {}
        answer = await result_of_batch(self._messages, batch, spans, worker)
        if isinstance(answer, BaseException):
            self._log_failure(batch, answer)
        return dict(batch.end(answer)) if is_accepted(answer) else {}

    def _log_failure(self, batch: Batch[Any], error: BaseException) -> None:
        text = "a batch of %d messages of %r has failed, so they are tried one at a time: %s"
        with within_scope(batch[0].sentry_scope):
            log.warning(text, len(batch), self._subscriber.queue, self._messages.env.report.named(error))

    async def _acknowledge(self, outcomes: _Outcomes, spans: _Spans, began: float) -> None:
        plain: list[Delivery] = []
        settling: list[asyncio.Task[bool]] = []
        for message, outcome in outcomes.items():
            span = spans.get(message)
            if self._settlements.record_if_plain(outcome, message, span, began):
                plain.append(message.delivery)
            else:
                settling.append(self._settlements.start(self._messages.decide(outcome, message), message, span, began))
        await self._settlements.acknowledge_all(plain)
        if settling:
            await asyncio.wait(settling)

    def _put_back(self, messages: Iterable[Message[Any]]) -> None:
        deliveries = self._settlements.drop_taken_back([each.delivery for each in messages])
        self._of_failed_batches.update(deliveries)
        if self._subscriber.state is ConsumerState.DRAINING:
            self._settlements.give_back(deliveries)
        elif self._subscriber.state is not ConsumerState.CLOSED:
            self._subscriber.buffer.put_back(deliveries)
            self._subscriber.buffer.wake(len(deliveries))


class AtomicBatchProcessor(Processor):
    """Handles the messages of a plain queue in atomic batches where it can, and otherwise one at a time."""

    def __init__(self, messages: MessageProcessor, *, most: int) -> None:
        self._messages = messages
        self._batches = AtomicBatches(messages, most)

    def next_work(self) -> Delivery | None:
        return self._messages.next_work()

    async def process(self, work: Delivery, worker: asyncio.Task[Any]) -> None:
        if batch := self._batches.gather(work, worker):
            await self._batches.process(batch, worker)
        else:
            await self._messages.process(work, worker)
