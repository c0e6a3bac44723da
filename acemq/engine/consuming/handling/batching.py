"""Consumes messages in batches: one call of the handler for many messages, and an outcome for each."""

import asyncio
import time
from collections.abc import Collection, Coroutine, Mapping
from datetime import timedelta
from typing import Any

from opentelemetry.trace import Span

from acemq._drivers.sentry import in_own_scope
from acemq._util.checks import check_range
from acemq.core.clock import Timer
from acemq.core.message import CURRENT, IN_BATCH, Message
from acemq.core.transport import Delivery
from acemq.engine.consuming.handling.batch import Batch
from acemq.engine.consuming.handling.interceptors import ConsumeChain
from acemq.engine.consuming.handling.processor import MessageProcessor
from acemq.engine.consuming.handling.workers import Processor
from acemq.engine.consuming.receiving.subscriber import ConsumerState
from acemq.engine.telemetry import end_batch_span, within_span
from acemq.errors import ConfigurationError

BATCH_WAIT = timedelta(milliseconds=200)
"""The default of `within`."""


class BatchProcessor(Processor):
    """Forms batches, passes them to the handler and settles each message."""

    def __init__(self, messages: MessageProcessor, *, most: int, within: timedelta) -> None:
        self._messages = messages
        self._most = most
        self._within = within.total_seconds()
        self._buffer = messages.subscriber.buffer
        self._poison = messages.poison
        self._runner = messages.runner
        self._settlements = messages.settlements
        self._running = messages.workers.running
        self._telemetry = messages.env.telemetry
        self._clock = messages.env.clock
        self._forming: list[Message[Any]] = []
        """The batch that is being formed."""
        self._timer: Timer | None = None
        self._due = False

    # Forming: a batch takes only messages that the handler may get, until it is full or due

    @property
    def held(self) -> int:
        return len(self._forming)

    def pause(self) -> None:
        self._buffer.ready.extendleft(message.delivery for message in reversed(self._forming))
        self._set_forming([])

    def lose(self, gone: Collection[Delivery]) -> None:
        self._set_forming([message for message in self._forming if message.delivery not in gone])

    def _set_forming(self, messages: list[Message[Any]]) -> None:
        self._forming = messages
        if not messages:
            self._due = False
            if self._timer is not None:
                self._timer.cancel()
                self._timer = None

    def _expire(self) -> None:
        self._timer = None
        self._due = True
        self._buffer.wake(1)

    def next_work(self) -> Batch[Any] | None:
        poison = self._poison
        ready = self._buffer.ready
        messages = self._messages
        if poison.isolated is not None or self._buffer.paused or self._buffer.is_suspended:
            return None
        while ready and len(self._forming) < self._most:
            if messages.groups.applies and not messages.groups.advance():
                break
            if poison.is_suspect(ready[0]):
                if self._forming:
                    self._due = True  # a suspect is handled alone, after the messages before it
                    break
                if messages.workers.is_busy():
                    return None
                message = messages.admit(ready.popleft())
                if message is not None:
                    poison.isolated = message.delivery
                    return Batch([message])
                continue
            message = messages.admit(ready.popleft())
            if message is not None:
                self._forming.append(message)
                if self._timer is None:
                    self._timer = self._clock.call_later(self._within, self._expire)
        if not self._due and len(self._forming) < self._most:
            return None
        # Messages may have expired while the batch was formed.
        fit = [message for message in self._forming if self._is_admitted(message.delivery)]
        self._set_forming([])
        return Batch(fit) if fit else self.next_work()

    def _is_admitted(self, delivery: Delivery) -> bool:
        rejection = self._messages.admission.rejection(delivery)
        if rejection is not None:
            self._messages.reject(rejection, delivery)
        return rejection is None

    # Handling

    async def process(self, work: Batch[Any], worker: asyncio.Task[Any]) -> None:
        batch = work
        messages = self._messages
        if messages.admission.is_async:
            batch = await self._decode(batch)
            if not batch:
                return
            self._running[worker] = batch
        telemetry = self._telemetry
        watched = telemetry.tracing or telemetry.metering
        spans: dict[Message[Any], Span] = {}
        if telemetry.tracing:
            spans = {each: telemetry.process_span(each) for each in batch}
        began = time.perf_counter() if watched else 0.0
        started = len(batch)
        if telemetry.metering:
            telemetry.started(started)
        try:
            outcomes = await self._runner.start_task(in_own_scope(self._outcomes_of, batch, spans, began, worker))
        except asyncio.CancelledError as cancelled:
            if worker.cancelling():
                raise
            outcomes = list(self._running[worker].end(cancelled))
        finally:
            for message in batch:
                message.is_over = True
            if telemetry.metering:
                telemetry.ended(started)
        if self._messages.subscriber.state is ConsumerState.CLOSED:
            return  # the handler outlived its stop: the broker delivers the batch again
        accepted: list[Delivery] = []
        for message, outcome in outcomes:
            span = spans.get(message) if spans else None
            if self._settlements.record_if_plain(outcome, message, span, began):
                accepted.append(message.delivery)
            else:
                self._settlements.start(self._messages.decide(outcome, message), message, span, began)
        await self._settlements.acknowledge_all(accepted)

    async def _decode(self, batch: Batch[Any]) -> Batch[Any]:
        """Return the messages that have their payload. One that has none holds up the later ones of its group."""
        decoded: list[Message[Any]] = []
        behind: list[Delivery] = []
        held_up: set[str | None] = set()
        for message in batch:
            if message.delivery.ordering_key in held_up:
                behind.append(message.delivery)
            elif await self._messages.decode_payload(message):
                decoded.append(message)
            elif self._messages.groups.applies:
                held_up.add(message.delivery.ordering_key)
        self._messages.groups.restore(self._settlements.drop_taken_back(behind))
        return Batch(decoded)

    async def _outcomes_of(
        self, batch: Batch[Any], spans: Mapping[Message[Any], Span], began: float, worker: asyncio.Task[Any]
    ) -> list[tuple[Message[Any], object]]:
        """Run interceptors and the handler. Return the outcome of each message that no `before_handle` refused."""
        chain = self._runner.interceptors.chain
        if chain is not None:
            batch = await self._ask_interceptors(chain, batch, spans, began, worker)
        outcomes = list(batch.end(await result_of_batch(self._messages, batch, spans, worker))) if batch else []
        if chain is not None:
            for message, outcome in outcomes:
                after = chain.after(message, outcome, self._runner.handler, worker.cancelling)
                await run_hooks(message, spans.get(message), after)
        return outcomes

    async def _ask_interceptors(
        self,
        chain: ConsumeChain,
        batch: Batch[Any],
        spans: Mapping[Message[Any], Span],
        began: float,
        worker: asyncio.Task[Any],
    ) -> Batch[Any]:
        """Return the batch without the messages that a `before_handle` refused. Those are settled in the background."""
        refusals = [
            (message, await run_hooks(message, spans.get(message), chain.before(message, worker.cancelling)))
            for message in batch
        ]
        if self._messages.subscriber.state is not ConsumerState.CLOSED:
            for message, refused in refusals:
                if refused is not None:
                    self._settlements.start(self._messages.decide(refused, message), message, spans.get(message), began)
        # From here on the worker has only the messages that its handler is given.
        self._running[worker] = through = Batch([message for message, refused in refusals if refused is None])
        return through


async def result_of_batch(
    messages: MessageProcessor, batch: Batch[Any], spans: Mapping[Message[Any], Span], worker: asyncio.Task[Any]
) -> object:
    """Call the handler within the span of the batch, and return its result or error."""
    env = messages.env
    whole = env.telemetry.batch_span(messages.subscriber.queue, [spans[each] for each in batch]) if spans else None
    answer: object = None
    try:
        answer = await messages.runner.call(batch, IN_BATCH, None, whole, worker)
    finally:
        if whole is not None:
            end_batch_span(whole, env.report.shown(answer) if isinstance(answer, BaseException) else answer)
    return answer


async def run_hooks[T](message: Message[Any], span: Span | None, hooks: Coroutine[Any, Any, T]) -> T:
    """Run hooks while `message` is the current message, as they run without batches."""
    token = CURRENT.set(message)
    try:
        with within_span(span):
            return await hooks
    finally:
        CURRENT.reset(token)


def check_no_batch_wait(within: object) -> None:
    if within is not BATCH_WAIT:
        raise ConfigurationError("a handler with once() gets the messages that already wait; leave out within=")


def check_batch_size(most: int, concurrency: int) -> int:
    """Return the prefetch that fills the batches of all handlers. Refuse a size for which there is none."""
    check_range("most", most, 1)
    if most * concurrency > 65_535:
        raise ConfigurationError(f"most={most} × concurrency={concurrency} must be 65,535 or less: it is the prefetch")
    return most * concurrency
