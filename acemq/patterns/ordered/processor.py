"""Handles the messages of one partition, one at a time. A failed one is tried again in its place."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Collection
from datetime import timedelta
from typing import Any, Literal

from opentelemetry.trace import Span

from acemq._util.aio import Deadline, is_cancelled, shielded
from acemq._util.inspection import implements
from acemq.core.clock import ClockWait, sleep
from acemq.core.consuming import CLOSING, Case, ConsumerState, Decision, MessageProcessor, Processor, decide, give_up
from acemq.core.message import Message, envelope_of
from acemq.core.telemetry import OWNER_CHANGED, PARTITION_HALTED, Diagnostic
from acemq.core.transport import (
    Delivery,
    GivesBack,
    Settled,
    Settlement,
    SubscriptionPhase,
    SubscriptionState,
    Verb,
)
from acemq.errors import ClosedError, DecodeError
from acemq.patterns.ordered.head_queue import PartitionSubscription
from acemq.patterns.ordered.partition import BlockedHead, Halt, PartitionContext, PartitionFailure, halt_text

log = logging.getLogger("acemq")

MIN_RETRY_DELAY = timedelta(seconds=1)
"""Shortest delay of a retry in place, such as after `Ack.release()`. Without it, retries would be a busy loop."""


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
        self._messages, self._admission, self._runner = messages, messages.admission, messages.runner
        self._admission.declared_queue = partition.name
        self._subscriber, self._settlements = messages.subscriber, messages.settlements
        self._settler, self._report = messages.settler, messages.env.report
        self._env = messages.env
        self._clock = messages.env.clock
        self._queue = messages.subscriber.queue
        self._reported_ownership = False
        self._blocked: BlockedHead | None = None
        self._turn: asyncio.Future[bool] | None = None
        """Wait of the current message: True when it is due, False when it is taken away."""
        self._hold_expired = self._is_given_back = False
        self._has_gap = False
        """Whether the broker has taken back some deliveries, and left others in the buffer that must not pass them."""

    @property
    def halt(self) -> Halt | None:
        blocked = self._blocked
        if blocked is None or not self.owns:
            return None
        # After a lost connection, a halt counts only when its message is back. Another process may have settled it.
        is_here = self._turn is not None or self._is_given_back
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
        """1 while the current message waits."""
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
        blocked.tries, blocked.halt = 0, None
        self._retry_now(blocked)
        return True

    async def skip(self) -> str | None:
        """Dead-letter or park the halted message and return its id. `None`: the partition is not halted."""
        blocked = self._blocked
        if blocked is None or blocked.halt is None or blocked.is_due:
            return None
        blocked.halt, blocked.skipping = None, asyncio.get_running_loop().create_future()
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
        text = (
            f"{where} is consumed here"
            if self.owns
            else f"{where} is no longer consumed here; this process is on standby"
        )
        self._report(Diagnostic(OWNER_CHANGED, "info", text, self._queue))

    # Handling

    async def process(self, work: Delivery, worker: asyncio.Task[Any]) -> None:
        delivery = work
        self._is_given_back = False
        try:
            if self._has_gap:
                self._has_gap = False
                await self._redeliver(delivery)
            elif await self._may_handle(delivery):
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
            await self._redeliver(delivery)
        finally:
            self._settlements.forget(delivery)

    async def _may_handle(self, delivery: Delivery) -> bool:
        """Whether the delivery may be handled. If the partition waits for it, return when it is due."""
        blocked = self._blocked
        if blocked is None:
            return True
        if blocked.message_id != envelope_of(delivery, self._clock).id:
            self._unblock()  # another process has settled the failed message
            return True
        return await self._wait_until_due(blocked, delivery)

    async def _try_suspect(self, delivery: Delivery, worker: asyncio.Task[Any]) -> bool:
        """Try a message that may crash the process, so that a crash takes no message of another consumer with it."""
        with self._subscriber.count_resets.trial_in_place(delivery):
            return await self._try_once(delivery, worker)

    async def _try_once(self, delivery: Delivery, worker: asyncio.Task[Any]) -> bool:
        """Try a message once. Return true if it has failed and no other may pass it."""
        admission, blocked, guard = self._admission, self._blocked, self._messages.guard
        skipped = blocked.decision if blocked is not None and blocked.skipping is not None else None
        if blocked is not None:
            self.excuse(delivery)  # it has failed here without a crash, or an operator has decided
        # It is not decoded again: that has failed, or may be what crashes the process.
        is_unread = skipped is not None and skipped.outcome.case in (Case.DELIVERY_LIMIT, Case.UNDECODABLE)
        admitted = skipped if skipped is not None and is_unread else admission.check(delivery)
        failure = None
        if admission.is_async and isinstance(admitted, Message):
            failure = await self._messages.try_decoding(admitted)
        if isinstance(failure, DecodeError):
            admitted = give_up(Case.UNDECODABLE, failure)
        if isinstance(admitted, Decision):
            return await self._reject(admitted, delivery)
        message = admitted
        message.count_as(1 if blocked is None else blocked.tries + (skipped is None))
        if skipped is not None:
            if await self._settle_and_wait(skipped, message):
                self._finish_skip()
            return False
        # If a store cannot be reached, the message fails as if its handler had failed.
        span, began = self._messages.start_observing(message) if failure is None else (None, time.perf_counter())
        if guard is not None and failure is None:
            decision = await self._messages.handle_idempotently(guard, message, span, worker, self._decide)
            if decision is None:
                return False
        else:
            answer = await self._runner.run(message, span, worker) if failure is None else failure
            if self._subscriber.state is ConsumerState.CLOSED:
                return False
            if self._settlements.record_if_plain(answer, message, span, began):
                await self._settlements.acknowledge(delivery)
                self._unblock()
                return False
            decision = self._decide(answer, message)
        effect = _KEEPS_PLACE.get(decision.outcome.case, "away")
        skips = effect == "halt" and self.partition.failure is PartitionFailure.SKIP
        if effect == "away" or skips or self._settlements.is_taken_back(delivery):
            if await self._settle_and_wait(decision, message, span, began):
                self._finish_skip() if skips else self._unblock()
            return False
        decision = self._settler.recorder.redact(decision)
        self._block_at(message, decision)
        tries = self._blocked.tries if self._blocked else 1
        self._messages.record_try(message, decision, span, began, attempt=tries, halts=effect == "halt")
        return True

    async def _reject(self, decision: Decision, delivery: Delivery) -> bool:
        """Settle a message that reaches no handler. Return true if it halts the partition in its place instead."""
        message: Message[Any] = Message(None, delivery, self._clock)
        case, partition = decision.outcome.case, self.partition
        is_skipped = self._blocked is not None and self._blocked.skipping is not None
        needs_operator = case is Case.DELIVERY_LIMIT or (case is Case.UNDECODABLE and not partition.interop)
        if needs_operator and not is_skipped and partition.failure is not PartitionFailure.SKIP:
            # In another queue it would not stop the next process from handling the messages behind it.
            self._blocked = self._blocked or BlockedHead(message.id)
            self._halt(self._blocked, self._settler.recorder.redact(decision), None)
            return True
        if await self._settle_and_wait(decision, message):
            self._finish_skip() if is_skipped or case is Case.DELIVERY_LIMIT else self._unblock()
        return False

    def _decide(self, result: object, message: Message[Any]) -> Decision:
        # Attempts are counted here, as the message stays unchanged in its place.
        tries = self._blocked.tries if self._blocked is not None else 0
        return decide(result, tries + 1, self._settler.policy, None, self._runner.handler)

    async def _settle_and_wait(
        self, decision: Decision, message: Message[Any], span: Span | None = None, began: float = 0.0
    ) -> bool:
        """Return when the message is settled, so that no other starts before. False: it is delivered again first."""
        move = self._settlements.start(
            decision, message, span or self._messages.open_span(message), began or time.perf_counter()
        )
        await asyncio.wait({move})
        if move.cancelled() and move.cancelling():
            return False
        if move.cancelled() or move.exception() is not None:
            await self._redeliver(message.delivery)
            return False
        return move.result()

    # Waiting for a failed message

    def _block_at(self, message: Message[Any], decision: Decision) -> None:
        blocked = self._blocked
        if blocked is None:
            blocked = self._blocked = BlockedHead(message.id)
        blocked.is_due = False
        case = decision.outcome.case
        if case is Case.RETRY or _KEEPS_PLACE[case] == "halt":
            blocked.tries += 1
        if _KEEPS_PLACE[case] == "halt":
            self._halt(blocked, decision, self._key_of(message.payload))
            return
        blocked.reason = self._reason_to_wait(message, decision, blocked.tries)
        delay = decision.delay if case is Case.RETRY else decision.delay or MIN_RETRY_DELAY
        if delay:
            blocked.timer = self._clock.call_later(delay.total_seconds(), lambda: self._retry_now(blocked))
        else:
            blocked.is_due = True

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
        blocked.decision, blocked.reason, blocked.is_due = decision, None, False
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

    def _key_of(self, payload: Any) -> str | None:
        try:
            return self.partition.key_of(payload)
        except Exception:  # the sender of the message got the error
            return None

    async def _wait_until_due(self, blocked: BlockedHead, delivery: Delivery) -> bool:
        """Return when the failed message is due. False: it was taken away, and is delivered again."""
        if blocked.is_due:
            await asyncio.sleep(0)  # without a pause, other tasks might never run
        elif self._subscriber.state is not ConsumerState.DRAINING and not self._settlements.is_taken_back(delivery):
            turn = self._turn = ClockWait()
            # Without exclusive consumers, another process would get the message and try it again.
            is_exclusive = self._env.transport.capabilities.exclusive
            can_give_back = is_exclusive and implements(self._subscriber.subscription, GivesBack)
            limit = (
                self._clock.call_later(self.partition.hold.total_seconds(), self._expire_hold)
                if blocked.halt is not None and can_give_back
                else None
            )
            try:
                await turn
            finally:
                self._turn = None
                if limit is not None:
                    limit.cancel()
            if self._hold_expired:
                self._hold_expired = False
                await self._give_back(blocked)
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

    async def _give_back(self, blocked: BlockedHead) -> None:
        """Return a message after its longest wait. This process keeps the partition, and fetches when it is due."""
        subscription = self._subscriber.subscription
        assert implements(subscription, GivesBack)
        self._subscriber.buffer.ready.clear()
        self._is_given_back = True
        await subscription.give_back()
        if blocked.is_due:
            self._resume_fetching()

    async def _redeliver(self, delivery: Delivery) -> None:
        if self._is_redelivered_anyway(delivery):
            return
        await sleep(self._clock, MIN_RETRY_DELAY.total_seconds())
        if self._is_redelivered_anyway(delivery):
            return
        subscription, ready = self._subscriber.subscription, self._subscriber.buffer.ready
        if implements(subscription, GivesBack):
            ready.clear()
            await subscription.give_back()
            self._resume_fetching()
            return
        # A requeue keeps the place. Prefetched messages are requeued, too, or they would be handled first.
        assert subscription is not None
        subscription.pause()
        try:
            back = [delivery, *ready]
            while back:
                ready.clear()
                settled = await self._settler.settle([Settlement(each, Verb.REQUEUE) for each in back])
                failed = [each for each, result in zip(back, settled, strict=True) if result is Settled.FAILED]
                if failed:
                    await sleep(self._clock, MIN_RETRY_DELAY.total_seconds())
                    if self._is_redelivered_anyway(delivery):
                        return
                back = [*failed, *ready]  # `ready`: deliveries of a fetch that was under way
        finally:
            self._resume_fetching()

    def _is_redelivered_anyway(self, delivery: Delivery) -> bool:
        """Whether the broker has taken the delivery back, or does so as the channel closes."""
        is_stopping = self._subscriber.state in (ConsumerState.DRAINING, ConsumerState.CLOSED)
        return is_stopping or self._settlements.is_taken_back(delivery)

    def _resume_fetching(self) -> None:
        assert self._subscriber.subscription is not None
        self._is_given_back = False
        self._subscriber.subscription.resume()

    def _retry_now(self, blocked: BlockedHead) -> None:
        blocked.is_due = True
        if blocked.timer is not None:
            blocked.timer.cancel()
            blocked.timer = None
        if self._turn is not None and not self._turn.done():
            self._turn.set_result(True)
        elif self._is_given_back:
            self._resume_fetching()

    def _finish_skip(self) -> None:
        """Count a message that was skipped, and go on with the next one."""
        self.partition.counters.skipped += 1
        if self._blocked is not None and self._blocked.skipping is not None:
            self._blocked.skipping.set_result(self._blocked.message_id)
        self._unblock()

    def _unblock(self) -> None:
        """End the wait for the failed message."""
        blocked, self._blocked = self._blocked, None
        if blocked is None:
            return
        if blocked.timer is not None:
            blocked.timer.cancel()
        if blocked.skipping is not None and not blocked.skipping.done():
            message = f"message {blocked.message_id} of {self._queue}"
            text = f"{message} was released before it was skipped; it is still in its place"
            blocked.skipping.set_exception(ClosedError(text))
            blocked.skipping.exception()  # marks it as retrieved, in case no caller waits

    # Stopping

    def drain(self) -> None:
        self._interrupt_wait()

    async def flush(self, deadline: Deadline) -> None:
        subscription, blocked = self._subscriber.subscription, self._blocked
        if isinstance(subscription, PartitionSubscription) and not (blocked is not None and blocked.may_crash):
            marking = subscription.mark_stop(has_tried=blocked is not None or self._settlements.settled > 0)
            await Deadline(timedelta()).wait_for(marking, least=CLOSING)

    def close(self) -> None:
        self.owns = False
        self._unblock()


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
