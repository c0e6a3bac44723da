"""Handles the messages of one partition, one at a time. A failed one is tried again in its place.

A failed message is neither settled nor republished. Its worker keeps it, so the messages behind it wait. A
`BlockedHead` counts its tries, in memory. An example with two attempts and a handler that always raises:

    1. `_try_once` runs the handler. The decision is a retry, so `_block_at` starts a timer for its delay.
    2. `_wait_until_due` returns when the timer has called `_retry_now`.
    3. `_try_once` fails again. The attempts are used up, so `_block_at` calls `_halt`, which starts no timer.
    4. `_wait_until_due` now waits until an operator calls `skip`, or `try_again` through `OrderedQueue.resume`.
    5. `_try_once` begins at the first attempt again, or `_skip` dead-letters the message.
    6. When the message is settled, `_unblock` forgets the failure, and the next message starts.

A lost connection or a long halt returns the message to its place in the broker. The `BlockedHead` stays, and knows the
message by its id when it is delivered again. Another process knows nothing of the halt, and tries the message anew.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Collection
from datetime import timedelta
from typing import Any, Literal

from opentelemetry.trace import Span

from acemq._util.aio import Deadline, is_cancelled, shielded
from acemq.core.ack import Ack
from acemq.core.clock import ClockWait
from acemq.core.consuming import CLOSING, Case, ConsumerState, Decision, MessageProcessor, Processor, decide, give_up
from acemq.core.message import Message, envelope_of
from acemq.core.telemetry import OWNER_CHANGED, PARTITION_HALTED, Diagnostic
from acemq.core.transport import (
    Delivery,
    SubscriptionPhase,
    SubscriptionState,
)
from acemq.errors import ClosedError, DecodeError
from acemq.patterns.ordered.head_queue import PartitionSubscription
from acemq.patterns.ordered.partition import BlockedHead, Halt, PartitionContext, PartitionFailure, halt_text
from acemq.patterns.ordered.redelivery import Redelivery

log = logging.getLogger("acemq")

MIN_RETRY_DELAY = timedelta(seconds=1)
"""Pause before a redelivery, and after `Ack.release()` or a postponement without a delay. It prevents a busy loop.

A retry after a failure has its own delay, which may be shorter.
"""

_KEEPS_PLACE: dict[Case, Literal["again", "halt"]] = {
    Case.RETRY: "again",
    Case.IN_PROGRESS: "again",
    Case.RELEASED: "again",
    Case.EXHAUSTED: "halt",
    Case.FATAL: "halt",
    Case.BAD_ANSWER: "halt",
    Case.REFUSED: "halt",
}
"""Outcomes that keep a message in its place. After any other, the next message is handled."""


class PartitionProcessor(Processor):
    """Handles one partition, message by message, while it is the active consumer.

    Each message is settled, or waits here, before the next one starts. On RabbitMQ none is requeued, as that can put it
    behind others. Closing the channel returns it to its place.
    """

    def __init__(self, messages: MessageProcessor, partition: PartitionContext) -> None:
        self.partition = partition
        self.owns = False
        """Whether this is the active consumer of the partition."""
        self.excuse = messages.poison.excuse
        """Notes that no crash has caused the high count of a delivery."""
        self._messages = messages
        self._admission = messages.admission
        self._runner = messages.runner
        self._admission.declared_queue = partition.name
        self._subscriber = messages.subscriber
        self._settlements = messages.settlements
        self._settler = messages.settler
        self._report = messages.env.report
        self._env = messages.env
        self._clock = messages.env.clock
        self._queue = messages.subscriber.queue
        self._reported_ownership = False
        self._blocked: BlockedHead | None = None
        self._turn: asyncio.Future[bool] | None = None
        """Wait of the current message: True when it is due, False when it is taken away."""
        self._redelivery = Redelivery(messages, MIN_RETRY_DELAY)
        self._hold_expired = False
        self._has_gap = False
        """Whether the broker has taken back some deliveries, and left others in the buffer that must not pass them."""

    @property
    def halt(self) -> Halt | None:
        blocked = self._blocked
        if blocked is None or not self.owns:
            return None
        # After a lost connection, a halt counts only when its message is back. Another process may have settled it.
        is_here = self._turn is not None or self._redelivery.is_given_back
        return blocked.halt if is_here else None

    @property
    def has_failed(self) -> bool:
        """Whether the first message has used attempts here, or has halted the partition."""
        return self.owns and self._blocked is not None and (self._blocked.tries > 0 or self._blocked.halt is not None)

    @property
    def blocked_by(self) -> str | None:
        """Why the partition waits for its first message. `None`: it does not, or it is halted."""
        blocked = self._blocked
        if blocked is None or blocked.reason is None or not self.owns or not self._messages.workers.running:
            return None
        if not blocked.tries and any(task.get_name() == self._runner.task_name for task in asyncio.all_tasks()):
            return None  # the wait has ended, and the handler runs for the first time
        where = f"partition {self.partition.number} of {self.partition.name!r}"
        return f"{where} waits for message {blocked.message_id}: {blocked.reason}"

    @property
    def held(self) -> int:
        """Number of deliveries without a handler: 1 while the current message waits, otherwise 0."""
        return int(self._turn is not None)

    def next_work(self) -> Delivery | None:
        return self._messages.next_work()

    # Decisions of an operator

    def try_again(self) -> bool:
        """Try the halted message again, from the first attempt. False: the partition is not halted."""
        blocked = self._blocked
        if blocked is None or blocked.halt is None or blocked.is_due:
            return False
        self.partition.counters.resumed += 1
        blocked.tries = 0
        blocked.halt = None
        self._retry_now(blocked)
        return True

    async def skip(self) -> str | None:
        """Dead-letter or park the halted message and return its id. `None`: the partition is not halted."""
        blocked = self._blocked
        if blocked is None or blocked.halt is None or blocked.is_due:
            return None
        blocked.halt = None
        blocked.skipping = asyncio.get_running_loop().create_future()
        self._retry_now(blocked)
        return await shielded(blocked.skipping)

    # Events of the subscription

    def lose(self, gone: Collection[Delivery]) -> None:
        # Leases end one by one, so a later message may be on its way here before the loss of an earlier one is known.
        may_be_passed = self._env.leases is not None and self._subscriber.prefetch > 1
        self._has_gap = may_be_passed or bool(self._subscriber.buffer.ready)
        if any(self._settlements.is_taken_back(delivery) for delivery in gone):
            self._interrupt_wait()

    def subscription_changed(self, state: SubscriptionState) -> None:
        phase = state.phase
        self.owns = phase in (SubscriptionPhase.ACTIVE, SubscriptionPhase.PAUSED)
        if phase is SubscriptionPhase.WAITING and self._blocked is not None and self._blocked.skipping is not None:
            self._unblock()  # the message may never come back to this process
        if self.owns == self._reported_ownership or not (self.owns or phase is SubscriptionPhase.WAITING):
            return
        self._reported_ownership = self.owns
        where = f"partition {self.partition.number} of {self.partition.name!r}"
        if self.owns:
            text = f"{where} is consumed here"
        else:
            text = f"{where} is no longer consumed here; this process is on standby"
        self._report(Diagnostic(OWNER_CHANGED, "info", text, self._queue))

    # Handling

    async def process(self, work: Delivery, worker: asyncio.Task[Any]) -> None:
        delivery = work
        if self._redelivery.is_given_back:
            self._redelivery.note_delivery()
        try:
            if self._has_gap:
                self._has_gap = False
                await self._redelivery.redeliver(delivery)
            elif self._blocked is None or await self._may_handle(self._blocked, delivery):
                try_once = self._try_once if self._messages.poison.isolated is None else self._try_suspect
                while await try_once(delivery, worker):
                    assert self._blocked is not None
                    if not await self._wait_until_due(self._blocked, delivery):
                        break
        except (KeyboardInterrupt, GeneratorExit):
            raise
        except BaseException as error:
            if isinstance(error, asyncio.CancelledError) and is_cancelled():
                raise
            # After a bug in acemq, this message must be delivered again before the next one.
            log.exception("handling a delivery of %s failed inside the library", self._queue)
            await self._redelivery.redeliver(delivery)
        finally:
            self._settlements.forget(delivery)

    async def _may_handle(self, blocked: BlockedHead, delivery: Delivery) -> bool:
        """Whether a blocked partition may handle a delivery. If it is the failed message, return when that is due."""
        if blocked.message_id != envelope_of(delivery, self._clock).id:
            self._unblock()  # another process has settled the failed message
            return True
        return await self._wait_until_due(blocked, delivery)

    async def _try_suspect(self, delivery: Delivery, worker: asyncio.Task[Any]) -> bool:
        """Try a message that may crash the process, so that a crash takes no message of another consumer with it."""
        with self._subscriber.count_resets.trial_in_place(delivery):
            return await self._try_once(delivery, worker)

    async def _try_once(self, delivery: Delivery, worker: asyncio.Task[Any]) -> bool:
        """Try a message once. Return whether it now blocks the partition, for a retry or by a halt."""
        blocked = self._blocked
        if blocked is not None:
            self.excuse(delivery)  # it has failed here without a crash, or an operator has decided
            if blocked.skipping is not None:
                return await self._skip(blocked, delivery)

        message = self._admission.check(delivery)
        if isinstance(message, Decision):
            return await self._settle_or_halt_unhandled(message, delivery)
        message.count_as(1 if blocked is None else blocked.tries + 1)
        if self._admission.is_async and (failure := await self._messages.try_decoding(message)) is not None:
            return await self._fail_decoding(failure, message)

        span, began = self._messages.start_observing(message)
        decision = await self._run_handler(message, span, began, worker)
        if decision is None:
            return False
        return await self._settle_or_block(decision, message, span, began)

    async def _run_handler(
        self, message: Message[Any], span: Span | None, began: float, worker: asyncio.Task[Any]
    ) -> Decision | None:
        """Return the decision to apply. `None`: the message is acknowledged, or its handler has outlived the stop."""
        guard = self._messages.guard
        if guard is not None:
            return await self._messages.handle_idempotently(guard, message, span, worker, self._decide)
        result = await self._runner.run(message, span, worker)
        if self._subscriber.state is ConsumerState.CLOSED:
            return None
        if not self._settlements.record_if_plain(result, message, span, began):
            return self._decide(result, message)
        await self._settlements.acknowledge(message.delivery)
        if self._blocked is not None:
            self._unblock()
        return None

    async def _settle_or_block(
        self, decision: Decision, message: Message[Any], span: Span | None, began: float
    ) -> bool:
        """Settle the message, or keep it in its place. Return whether it blocks the partition."""
        effect = _KEEPS_PLACE.get(decision.outcome.case)
        is_skipped = effect == "halt" and self.partition.failure is PartitionFailure.SKIP
        if effect is None or is_skipped or self._settlements.is_taken_back(message.delivery):
            await self._settle_and_unblock(decision, message, span, began, is_skipped=is_skipped)
            return False
        decision = self._settler.recorder.redact(decision)
        blocked = self._block_at(message, decision)
        self._messages.record_try(message, decision, span, began, attempt=blocked.tries, halts=effect == "halt")
        return True

    async def _skip(self, blocked: BlockedHead, delivery: Delivery) -> bool:
        """Apply the decision that has halted the partition, for an operator. Return whether it is still blocked."""
        decision = blocked.decision
        assert decision is not None
        if decision.outcome.case in (Case.DELIVERY_LIMIT, Case.UNDECODABLE):
            # It is not decoded again: that has failed, or may be what crashes the process.
            return await self._settle_or_halt_unhandled(decision, delivery)
        message = self._admission.check(delivery)
        if isinstance(message, Decision):
            return await self._settle_or_halt_unhandled(message, delivery)
        if self._admission.is_async and isinstance(failure := await self._messages.try_decoding(message), DecodeError):
            return await self._fail_decoding(failure, message)
        message.count_as(blocked.tries)
        await self._settle_and_unblock(decision, message, is_skipped=True)
        return False

    async def _fail_decoding(self, failure: DecodeError | Ack, message: Message[Any]) -> bool:
        """Deal with a message that has got no payload. Return whether it blocks the partition."""
        if isinstance(failure, DecodeError):
            return await self._settle_or_halt_unhandled(give_up(Case.UNDECODABLE, failure), message.delivery)
        if self._subscriber.state is ConsumerState.CLOSED:
            return False
        # The store of a codec cannot be reached, so the message waits as if its handler had put it off.
        return await self._settle_or_block(self._decide(failure, message), message, None, time.perf_counter())

    async def _settle_or_halt_unhandled(self, decision: Decision, delivery: Delivery) -> bool:
        """Settle a message that reaches no handler. Return true if it halts the partition in its place instead."""
        message: Message[Any] = Message(None, delivery, self._clock)
        case = decision.outcome.case
        partition = self.partition
        is_skipped = self._blocked is not None and self._blocked.skipping is not None
        needs_operator = case is Case.DELIVERY_LIMIT or (case is Case.UNDECODABLE and not partition.interop)
        if needs_operator and not is_skipped and partition.failure is not PartitionFailure.SKIP:
            # In another queue it would not stop the next process from handling the messages behind it.
            self._blocked = self._blocked or BlockedHead(message.id)
            self._halt(self._blocked, self._settler.recorder.redact(decision), partition.key_in(message))
            return True
        await self._settle_and_unblock(decision, message, is_skipped=is_skipped or case is Case.DELIVERY_LIMIT)
        return False

    def _decide(self, result: object, message: Message[Any]) -> Decision:
        # Attempts are counted here, as the message stays unchanged in its place.
        tries = self._blocked.tries if self._blocked is not None else 0
        return decide(result, tries + 1, self._settler.policy, None, self._runner.handler)

    async def _settle_and_unblock(
        self,
        decision: Decision,
        message: Message[Any],
        span: Span | None = None,
        began: float = 0.0,
        *,
        is_skipped: bool,
    ) -> None:
        """Return when the message is settled, so that no other starts before. If that fails, it is delivered again."""
        move = self._settlements.start(
            decision, message, span or self._messages.open_span(message), began or time.perf_counter()
        )
        await asyncio.wait({move})
        if move.cancelled() and move.cancelling():
            return
        if move.cancelled() or move.exception() is not None:
            await self._redelivery.redeliver(message.delivery)
        elif move.result():
            if is_skipped:
                self._note_skip()
            self._unblock()

    # Waiting for a failed message

    def _block_at(self, message: Message[Any], decision: Decision) -> BlockedHead:
        """Keep a message in its place: halt the partition, or set the time of the next try."""
        if self._blocked is None:
            self._blocked = BlockedHead(message.id)
        blocked = self._blocked
        if _KEEPS_PLACE[decision.outcome.case] == "halt":
            blocked.tries += 1
            self._halt(blocked, decision, self.partition.key_in(message))
            return blocked
        if decision.outcome.case is Case.RETRY:
            blocked.tries += 1
            self._retry_after(blocked, decision.delay)
        else:
            # The message was put off or released, which uses no attempt.
            self._retry_after(blocked, decision.delay or MIN_RETRY_DELAY)
        blocked.reason = self._reason_to_wait(message, decision, blocked.tries)
        return blocked

    def _retry_after(self, blocked: BlockedHead, delay: timedelta) -> None:
        blocked.is_due = not delay
        if delay:
            blocked.timer = self._clock.call_later(delay.total_seconds(), lambda: self._retry_now(blocked))

    def _reason_to_wait(self, message: Message[Any], decision: Decision, tries: int) -> str:
        if decision.outcome.case is Case.RETRY:
            return f"attempt {tries} has failed, and it is tried again in its place: {decision.reason}"
        if self._admission.registry_problem is not None:
            return self._admission.registry_problem
        if self._runner.claim_failures.in_a_row:
            return "the idempotency store fails"
        if message.is_over:
            return "its handler has put it off, or has lost its idempotency claim"
        return "another consumer has its idempotency claim; if that has crashed, the claim ends with its lease"

    def _halt(self, blocked: BlockedHead, decision: Decision, key: str | None) -> None:
        """Halt the partition, and report that. The decision is kept for a `skip`."""
        blocked.decision = decision
        blocked.reason = None
        blocked.is_due = False
        error = decision.reason or "no reason given"
        is_undecodable = decision.outcome.case is Case.UNDECODABLE
        if is_undecodable:
            error = f"{decision.error_header}; a version that can decode it continues by itself"
        if decision.outcome.case is Case.DELIVERY_LIMIT:
            error += ", as after crashes; its handler was not called this time"
        halt = blocked.halt = Halt(
            self.partition.number, blocked.message_id, key, error, blocked.tries, self._clock.now(), is_undecodable
        )
        self.partition.counters.halted += 1
        self._report(
            Diagnostic(
                PARTITION_HALTED,
                "error",
                halt_text(self.partition, halt),
                self._queue,
                message_id=halt.message_id,
                attempt=halt.attempts,
                failure=decision.error,
            )
        )

    async def _wait_until_due(self, blocked: BlockedHead, delivery: Delivery) -> bool:
        """Return when the failed message is due. False: it was taken away, and is delivered again."""
        if blocked.is_due:
            await asyncio.sleep(0)  # without a pause, other tasks might never run
        elif self._subscriber.state is not ConsumerState.DRAINING and not self._settlements.is_taken_back(delivery):
            await self._wait_for_turn(blocked)
            if self._hold_expired:
                self._hold_expired = False
                await self._redelivery.give_back()
                if blocked.is_due:
                    self._redelivery.resume_fetching()  # an operator has decided meanwhile
                return False
        if blocked.is_due and self._messages.poison.isolated is not None:
            await self._subscriber.count_resets.wait_until_safe(lambda: self._subscriber.state is ConsumerState.RUNNING)
        if self._subscriber.state is ConsumerState.DRAINING:
            self._return_at_stop(blocked, delivery)
            return False
        if not blocked.is_due or self._settlements.is_taken_back(delivery):
            return False
        buffer = self._subscriber.buffer
        if (buffer.paused or buffer.is_suspended) and blocked.skipping is None:
            buffer.put_back((delivery,))
            return False
        return True

    async def _wait_for_turn(self, blocked: BlockedHead) -> None:
        """Return at `_retry_now`, at a stop, when the delivery is lost, or when a halt has lasted for `hold`."""
        self._turn = ClockWait()
        limit = None
        if blocked.halt is not None and self._redelivery.can_give_back:
            # The broker limits the time for which a delivery may stay unacknowledged, and a halt has no limit.
            limit = self._clock.call_later(self.partition.hold.total_seconds(), self._expire_hold)
        try:
            await self._turn
        finally:
            self._turn = None
            if limit is not None:
                limit.cancel()

    def _return_at_stop(self, blocked: BlockedHead, delivery: Delivery) -> None:
        if blocked.may_crash or self._settlements.is_taken_back(delivery):
            # The message keeps its count, so that the next process halts at it, too.
            self._settlements.count_as_given_back()
        else:
            self._settlements.give_back((delivery,))

    def _expire_hold(self) -> None:
        self._hold_expired = True
        self._interrupt_wait()

    def _interrupt_wait(self) -> None:
        if self._turn is not None and not self._turn.done():
            self._turn.set_result(False)

    def _retry_now(self, blocked: BlockedHead) -> None:
        blocked.is_due = True
        if blocked.timer is not None:
            blocked.timer.cancel()
            blocked.timer = None
        if self._turn is not None and not self._turn.done():
            self._turn.set_result(True)
        elif self._redelivery.is_given_back:
            self._redelivery.resume_fetching()

    def _note_skip(self) -> None:
        """Count a message that was skipped, and give its id to the caller of `skip`."""
        self.partition.counters.skipped += 1
        if self._blocked is not None and self._blocked.skipping is not None:
            self._blocked.skipping.set_result(self._blocked.message_id)

    def _unblock(self) -> None:
        """End the wait for the failed message."""
        blocked = self._blocked
        self._blocked = None
        if blocked is None:
            return
        if blocked.timer is not None:
            blocked.timer.cancel()
        if blocked.skipping is not None and not blocked.skipping.done():
            message = f"message {blocked.message_id} of {self._queue}"
            text = f"{message} was released before it was skipped; it is still in its place"
            blocked.skipping.set_exception(ClosedError(text))
            blocked.skipping.exception()  # this marks it as retrieved, in case no caller waits

    # Stopping

    def drain(self) -> None:
        self._interrupt_wait()

    async def flush(self, deadline: Deadline) -> None:
        subscription = self._subscriber.subscription
        blocked = self._blocked
        if isinstance(subscription, PartitionSubscription) and not (blocked is not None and blocked.may_crash):
            marking = subscription.mark_stop(has_tried=blocked is not None or self._settlements.settled > 0)
            await Deadline(timedelta()).wait_for(marking, least=CLOSING)

    def close(self) -> None:
        self.owns = False
        self._unblock()
