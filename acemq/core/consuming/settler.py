"""Applies the decision about a delivery. A copy is published and confirmed before the original is acknowledged.

Every message that is republished passes through here: to its own queue, a retry queue, the dead-letter or the parked
queue.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from datetime import timedelta

from msgspec.structs import replace
from opentelemetry import trace

from acemq._util.aio import shielded
from acemq._util.inspection import implements
from acemq.core import headers as h
from acemq.core import transport as port
from acemq.core.clock import Clock, InterruptibleSleep
from acemq.core.consuming.extra_prefetch import ExtraPrefetch
from acemq.core.consuming.groups import GroupOrder
from acemq.core.consuming.leases import LeaseKeeper
from acemq.core.consuming.outcomes import Case, ConsumerCounters, Decision, give_up
from acemq.core.consuming.poison import Trials, counts_to_keep, message_key, sets_back_in_place, unexplained_deliveries
from acemq.core.consuming.retry_log import RetryLog
from acemq.core.consuming.run_history import RunHistory
from acemq.core.copies import copy_to, expiry_of
from acemq.core.delivery_limit import equal_copy, has_high_count, is_at_limit
from acemq.core.envelope import Envelope, to_millis
from acemq.core.headers import HeaderValue
from acemq.core.message import SettlementResult, envelope_of
from acemq.core.publishing import delays
from acemq.core.publishing.copies import is_too_large, publish_smaller_copy
from acemq.core.publishing.producer import Producer
from acemq.core.reasons import flatten_errors
from acemq.core.retry import RetryPolicy, has_retry_queue
from acemq.core.telemetry import (
    MOVE_FAILED,
    RETRIED,
    RUNG_MISSING,
    SETTLE_STALE,
    Diagnostic,
    Level,
    Reporter,
    Telemetry,
)
from acemq.core.topology import classic_retry_queue_of, dead_letter_queue_of, parked_queue_of, retry_queue_of
from acemq.core.transport import Delivery, Outgoing, Published, Settled, Settlement, Transport, Verb

MAX_WAIT_IN_CONSUMER = timedelta(minutes=15)
"""Longest wait in the consumer for a message whose retry queue is missing. It counts towards the prefetch."""

ACKNOWLEDGE_AGAIN_SECONDS = 1.0
"""Pause before an acknowledgement without an answer is repeated, where messages keep their place."""

_COPY_RETRY_SECONDS = (1.0, 2.0, 4.0, 8.0, 16.0, 30.0)
"""Seconds before a failed copy is tried again, by the number of failures. The last value repeats."""
_MAX_TRACKED_FAILURES = 1_000
"""Messages whose failed copies are counted. With more, the oldest count is dropped."""
_NOT_TAKEN = (Published.FAILED, Published.UNROUTABLE)
"""Results of a copy for a queue whose node is down, by the version of RabbitMQ."""
_ACCEPT, _DONE = Verb.ACCEPT, Settled.DONE  # on Python 3.11, reading a member costs as much as a call


def build_copy(
    delivery: Delivery, envelope: Envelope, decision: Decision, *, origin: str, now_ms: int, queue: str | None = None
) -> Outgoing:
    """Return the copy that a decision requires. It has all received headers, also unknown reserved ones.

    It lacks headers that the broker counts by itself. A copy for the own queue also lacks those about earlier
    dead-lettering.
    """
    own = decision.outcome.copy == "own queue"
    left_out = _REWRITTEN_AND_DEATH_HEADERS if own else _REWRITTEN_HEADERS
    wire: dict[str, HeaderValue] = {name: value for name, value in delivery.headers.items() if name not in left_out}
    attempt = h.cap_integer(envelope.attempt + 1) if decision.outcome.attempt == "+1" else envelope.attempt
    wire.update(
        envelope.replace(
            attempt=attempt,
            error=envelope.error if decision.error_header is None else decision.error_header,
            headers={},
        ).to_headers()
    )
    if own:
        # A copy in a retry queue must not have an expiration of its own (fixtures/wire/CONTRACT.md section 2).
        expires_at = expiry_of(delivery, envelope)
        if expires_at is not None:
            wire.setdefault(h.EXPIRES_AT, expires_at)
        target = queue or delivery.queue
    else:
        wire.pop(h.EXPIRES_AT, None)
        wire.update(_failure_headers(delivery, decision, origin, now_ms))
        home = queue or delivery.queue
        target = parked_queue_of(home) if decision.outcome.copy == ".parked" else dead_letter_queue_of(home)
    return copy_to(target, delivery, wire, envelope.id)


_REWRITTEN_HEADERS = frozenset(
    {
        *(h.ID, h.TYPE, h.VERSION, h.CORRELATION, h.CAUSATION, h.ATTEMPT, h.FIRST_SEEN, h.ORIGIN, h.ERROR, h.CLAIM),
        *(h.ROUTE, h.ROUTE_POSITION, h.ROUTE_ID),
        *h.FORENSICS,
        *(*h.DELIVERY_COUNTS, h.DUE_AT, h.PUBLISHED_AT, h.CC_HEADER),
    }
)
_REWRITTEN_AND_DEATH_HEADERS = _REWRITTEN_HEADERS | h.DEATH_HEADERS


def _failure_headers(delivery: Delivery, decision: Decision, origin: str, now_ms: int) -> dict[str, HeaderValue]:
    found: dict[str, HeaderValue] = {
        h.FAILED_QUEUE: delivery.queue,
        h.FAILED_AT: now_ms,
        h.FAILED_AS: decision.outcome.failed_as,
        h.FAILED_BY: origin,
    }
    if decision.error is not None:
        kinds = {type(each) for each in flatten_errors(decision.error)}
        kind = kinds.pop() if len(kinds) == 1 else type(decision.error)
        found[h.FAILED_WITH] = f"{kind.__module__}.{kind.__qualname__}"
    return found


class Interrupted(Exception):
    """A stop has ended a wait."""


class _HeadersTooLarge(Exception):
    """The headers have no room for a next attempt, so the message cannot be tried again."""


class Settler:
    """Applies the decisions of one consumer."""

    def __init__(
        self,
        *,
        transport: Transport,
        producer: Producer,
        telemetry: Telemetry,
        report: Reporter,
        clock: Clock,
        origin: str,
        policy: RetryPolicy,
        dead_letter_queue_of: str | None = None,
        in_place: bool = False,
        may_keep: bool = False,
        leases: LeaseKeeper | None = None,
        trials: Trials,
        detour_to: Callable[[str], Awaitable[str | None]] | None = None,
    ) -> None:
        """`dead_letter_queue_of`: queue whose `.dlq` and `.parked` take messages. `None`: the queue of the delivery.

        `in_place`: after a failed copy, keep the delivery and try again. A requeue might put it behind others. An
        acknowledgement is repeated until the broker has answered.

        `may_keep`: do the same for a failed copy where further requeues would come near the broker's delivery limit.

        `detour_to`: returns the queue that stands in for a `.dlq` or `.parked` whose node is down.
        """
        self._detour_to = detour_to
        self.transport, self.producer, self.telemetry, self.report = transport, producer, telemetry, report
        self.clock, self.policy = clock, policy
        self.leases = leases
        """`None`: the broker keeps deliveries until the connection ends."""
        self.trials = trials
        """Shared by all consumers of the connection."""
        self.counters = ConsumerCounters()
        self.history = RunHistory(self.counters, clock)
        self.in_place, self._may_keep = in_place, may_keep
        self.extra_prefetch: ExtraPrefetch | None = None
        """Fetches more while deliveries wait for a retry."""
        self.groups: GroupOrder | None = None
        """`None`: no handler gets the deliveries."""
        self.excuse: Callable[[Delivery], None] | None = None
        """Is told of a good message that returns only because its settlement has failed."""
        self._origin, self._dead_letter_queue_of = origin, dead_letter_queue_of
        self._retry_queue_delays = frozenset(policy.rungs())
        self.consecutive_copy_failures = 0
        self._copy_failures: dict[str | int, int] = {}
        """Failed copies in a row by `message_key`, as the message may be delivered again in between."""
        self._retry_log = RetryLog(report)
        self._pauses = InterruptibleSleep(clock)
        self._stopping = False
        self._active = 0
        self._idle: asyncio.Future[None] | None = None

    def interrupt_waits(self) -> None:
        """End every wait with `Interrupted`, now and later. Copies under way still finish."""
        self._stopping = True
        self._pauses.end()
        self._retry_log.sum_up()

    async def wait_until_idle(self) -> None:
        """Return when no decision is being applied."""
        if self._active:
            if self._idle is None:
                self._idle = asyncio.get_running_loop().create_future()
            await shielded(self._idle)

    async def acknowledge(self, delivery: Delivery) -> bool:
        """Acknowledge a delivery that needs no copy. Return whether that took effect."""
        settled = await self._settle(Settlement(delivery, _ACCEPT))
        return settled is _DONE or self._ended_without_copy(settled, delivery)

    async def _settle(self, settlement: Settlement) -> Settled:
        if self.leases is not None:
            self.leases.release(settlement.delivery)
        (settled,) = await self.transport.settle((settlement,))
        while self.in_place and settled is Settled.FAILED and settlement.verb is Verb.ACCEPT and not self._stopping:
            # Nothing may start before it is known: otherwise this message could come again behind later ones.
            await self._pauses.pause(ACKNOWLEDGE_AGAIN_SECONDS)
            (settled,) = await self.transport.settle((settlement,))
        if self.telemetry.metering:
            self.telemetry.settled(settlement.delivery.queue, settlement.verb, settled)
        return settled

    async def acknowledge_all(self, deliveries: Collection[Delivery]) -> None:
        """Acknowledge many deliveries in one call."""
        settled = await self.settle_and_count([Settlement(delivery, Verb.ACCEPT) for delivery in deliveries])
        for each, delivery in zip(settled, deliveries, strict=True):
            self._ended_without_copy(each, delivery)

    async def settle_and_count(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        """Settle deliveries that need no copy in one call, and count them in the metrics."""
        settled = await self.settle(batch)
        if self.telemetry.metering:
            for each, settlement in zip(settled, batch, strict=True):
                self.telemetry.settled(settlement.delivery.queue, settlement.verb, each)
        return settled

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        """Settle deliveries that need no copy in one call, without metrics."""
        if self.leases is not None:
            for settlement in batch:
                self.leases.release(settlement.delivery)
        return await self.transport.settle(batch)

    async def requeue_after_pause(self, delivery: Delivery) -> bool:
        """Requeue a delivery after a pause that grows with each failure, so that a lasting fault makes no fast loop."""
        await self._pause(self._pause_after_failure(delivery), delivery)
        return self._took_effect(await self._settle(Settlement(delivery, Verb.REQUEUE)), delivery)

    async def set_back_counts(self, counts: Mapping[Delivery, int]) -> list[Delivery]:
        """Return deliveries of one queue, so that only the given numbers count. The result has the unsettled ones."""
        can = self.transport.capabilities_of("queue", next(iter(counts)).queue)
        if not sets_back_in_place(can):
            are_replaced = await asyncio.gather(*(self._replace_by_copy(*each) for each in counts.items()))
            return [each for each, is_replaced in zip(counts, are_replaced, strict=True) if not is_replaced]
        requeues: list[Settlement] = []
        for each, count in counts.items():
            postponed = h.cap_integer(h.count(each.headers, h.POSTPONED) + unexplained_deliveries(each, can) - count)
            requeues.append(Settlement(each, Verb.REQUEUE, headers={**each.headers, h.POSTPONED: postponed}))
        for each, settled in zip(counts, await self.settle(requeues), strict=True):
            if not counts[each]:
                self._excuse_if_failed(settled, each)
        return []

    async def _replace_by_copy(self, delivery: Delivery, unexplained: int) -> bool:
        copy = equal_copy(delivery, self.clock, unexplained=unexplained)
        result = await self.producer.publish_copy(copy)
        if is_too_large(result):
            result = await publish_smaller_copy(self.producer, copy, delivery, keep_all=True)
        if result.outcome is not Published.ROUTED:
            return await self.save_from_limit(delivery, delivery.queue, result)
        (settled,) = await self.settle([Settlement(delivery, Verb.ACCEPT)])
        if not unexplained:
            self._excuse_if_failed(settled, delivery)
        return True

    async def save_from_limit(self, delivery: Delivery, target: str, failed: port.PublishResult) -> bool:
        """Report that the copy that was to replace a delivery has failed. Return whether it is settled now.

        Just before the broker deletes the message, a copy goes to the dead-letter queue. Where messages keep their
        place, the original stays: the broker may have no limit, and the order then holds.
        """
        can = self.transport.capabilities_of("queue", delivery.queue)
        if can.delivery_limit is None:
            return False
        text = (
            f"delivery {delivery.deliveries} cannot be replaced by a copy in {target} ({failed.outcome}: "
            f"{failed.error}), and the broker may delete the message after {can.delivery_limit}. Let the copy "
            "through, or remove the queue's delivery limit with a policy"
        )
        self._report(MOVE_FAILED, "error", text, delivery, destination=target, failure=failed.error)
        if not is_at_limit(delivery, can):
            return False
        decision = give_up(Case.DELIVERY_LIMIT, f"{delivery.deliveries} deliveries, and no copy in {target}")
        envelope = envelope_of(delivery, self.clock)
        copy = self._build_copy(decision, delivery, envelope)
        if (await self.producer.publish_copy(copy)).outcome is not Published.ROUTED or self.in_place:
            return False
        handled, _ = await self._copied(decision, delivery, copy, None)
        self.record(decision, handled, delivery, envelope)
        return True

    async def apply(self, decision: Decision, delivery: Delivery) -> tuple[SettlementResult, bool]:
        """Apply a decision, after its wait. Return the result, and whether the broker still had the delivery.

        If this is cancelled before the copy, or raises `Interrupted`, the delivery is not settled and keeps its
        attempt.
        """
        self._active += 1
        try:
            return await self._apply(decision, delivery)
        finally:
            self._active -= 1
            if not self._active and self._idle is not None:
                self._idle.set_result(None)
                self._idle = None

    async def _apply(self, decision: Decision, delivery: Delivery) -> tuple[SettlementResult, bool]:
        envelope = envelope_of(delivery, self.clock)
        outcome = decision.outcome
        match outcome.copy:
            case "none":
                verb = Verb.REQUEUE if outcome.original == "requeued" else Verb.ACCEPT
                settled = await self._settle(Settlement(delivery, verb))
                handled, held = _settlement_result(decision, envelope), self._ended_without_copy(settled, delivery)
            case "own queue":
                can, wait = self.transport.capabilities_of("queue", delivery.queue), decision.delay
                if refusal := delays.refusal_of_wait(wait, can, f"a wait of {wait}"):
                    return await self._apply(give_up(Case.FATAL, refusal), delivery)
                self.log_retry(decision, delivery, envelope.attempt)
                try:
                    handled, held = await self._retry(decision, delivery, envelope)
                except _HeadersTooLarge:
                    why = decision.error or decision.reason
                    return await self._apply(give_up(Case.EXHAUSTED, why, attempts=envelope.attempt), delivery)
            case ".dlq" | ".parked":
                handled, held = await self._republish(
                    decision, delivery, self._build_copy(decision, delivery, envelope)
                )
        self.record(decision, handled, delivery, envelope)
        return handled, held

    def report_stale(self, delivery: Delivery) -> None:
        """Count and report a decision that came too late. The broker delivers the message again."""
        self.counters.stale += 1
        self._report(SETTLE_STALE, "warning", "settled too late: the broker no longer holds this delivery", delivery)

    # Back to its own queue

    async def _retry(self, decision: Decision, delivery: Delivery, envelope: Envelope) -> tuple[SettlementResult, bool]:
        can = self.transport.capabilities_of("queue", delivery.queue)
        copy = self._build_copy(decision, delivery, envelope)
        policy = decision.policy or self.policy
        delay = policy.jittered(decision.delay) if decision.outcome.case is Case.RETRY else decision.delay
        now_ms, stays = to_millis(self.clock.now()), decision.outcome.attempt == "unchanged"
        # Without a header that explains it, the next delivery would be counted as a crash.
        needs_headers = not stays or can.counts_deliveries
        if can.requeue_delay is not None and (
            can.requeue_rewrites or (not needs_headers and delay <= can.requeue_delay)
        ):
            headers, first = delays.first_delay(copy.headers, delay, can.requeue_delay, now_ms)
            if postponed := (h.integer(delivery.headers.get(h.POSTPONED)) or 0) + stays:
                headers = {**headers, h.POSTPONED: h.cap_integer(postponed)}
            again = Settlement(delivery, Verb.REQUEUE, first, headers if can.requeue_rewrites else None)
            settled = await self._settle(again)
            return _settlement_result(decision, envelope, delivery.queue, delay), self._took_effect(settled, delivery)
        groups = self.groups if self.groups is not None and self.groups.applies else None
        if groups is not None and groups.can_wait(delivery, delay):
            await self._pause(delay.total_seconds(), delivery, groups.behind(delivery))
            groups.put_back(delivery, {**delivery.headers, **copy.headers})
            return _settlement_result(decision, envelope, delivery.queue, delay), True
        if stays:
            # The broker counts a copy from 1. But a message that crashes its process waits for its claim each time.
            copy = replace(copy, headers={**copy.headers, **counts_to_keep(delivery, can)})
        if groups is not None:  # the copy arrives early, and is requeued until it is due
            headers, _ = delays.first_delay(copy.headers, delay, timedelta(), now_ms)
            return await self._republish(decision, delivery, replace(copy, headers=headers), delay)
        if delay and can.publish_delay and (delay <= can.publish_delay or can.requeue_delay):
            headers, first = delays.first_delay(copy.headers, delay, can.publish_delay, now_ms)
            return await self._republish(decision, delivery, replace(copy, headers=headers, delay=first), delay)
        if decision.waits_in_broker and can.dead_letter_routes and has_retry_queue(decision.delay):
            # Without jitter, as the name of the queue contains the delay.
            queued = await self._publish_to_retry_queue(decision, delivery, copy)
            if queued is not None:
                return queued
            delay = min(decision.delay, MAX_WAIT_IN_CONSUMER)
        elif policy is not self.policy:
            delay = min(
                delay, MAX_WAIT_IN_CONSUMER
            )  # the delays of the consumer's own policy were checked at its start
        await self._pause(delay.total_seconds(), delivery)
        return await self._republish(decision, delivery, copy, delay)

    async def _publish_to_retry_queue(
        self, decision: Decision, delivery: Delivery, copy: Outgoing
    ) -> tuple[SettlementResult, bool] | None:
        """Publish the copy to a retry queue with this delay. `None`: there is none.

        The classic queue is used where the other kind could not be declared.
        """
        wanted = retry_queue_of(delivery.queue, decision.delay)
        if decision.delay in self._retry_queue_delays:
            for name in (wanted, classic_retry_queue_of(delivery.queue, decision.delay)):
                waiting = replace(copy, routing_key=name)
                result = await self.producer.publish_copy(waiting)
                if result.outcome is Published.ROUTED:
                    return await self._copied(decision, delivery, waiting, decision.delay)
                if result.outcome is not Published.UNROUTABLE:
                    return await self._republish(decision, delivery, waiting, decision.delay, tried=result)
        self.telemetry.rung_missing(delivery.queue, wanted)
        self._report(
            RUNG_MISSING,
            "warning",
            f"there is no queue {wanted}, so the delay of {decision.delay} is spent in the consumer. "
            f"Add the delay with RetryPolicy.with_rungs() and start the consumer again",
            delivery,
            destination=wanted,
        )
        return None

    # A copy elsewhere

    async def _republish(
        self,
        decision: Decision,
        delivery: Delivery,
        copy: Outgoing,
        delay: timedelta | None = None,
        *,
        tried: port.PublishResult | None = None,
    ) -> tuple[SettlementResult, bool]:
        while True:
            result = tried or await self.producer.publish_copy(copy)
            tried = None
            if is_too_large(result):
                own = decision.outcome.copy == "own queue"
                result = await publish_smaller_copy(self.producer, copy, delivery, keep_all=own)
                if decision.outcome.attempt == "+1" and is_too_large(result):
                    raise _HeadersTooLarge
                if is_too_large(result) and not own and implements(self.transport, port.DeadLetters):
                    settled = await self.transport.dead_letter(delivery)
                    if settled is not None:
                        envelope, target = envelope_of(delivery, self.clock), dead_letter_queue_of(delivery.queue)
                        return _settlement_result(decision, envelope, target), self._took_effect(settled, delivery)
            if result.outcome in _NOT_TAKEN and decision.outcome.copy != "own queue" and self._detour_to is not None:
                detour = await self._detour_to(copy.routing_key)
                if detour is not None:
                    result = await self.producer.publish_copy(replace(copy, routing_key=detour))
            if result.outcome is Published.ROUTED:
                # Acknowledged only after the confirm: a crash in between leaves two messages, never none.
                return await self._copied(decision, delivery, copy, delay)
            self.consecutive_copy_failures += 1
            if self.consecutive_copy_failures == 1 or not is_transient(result):
                self._report_failed_copy(delivery, copy, result)
            await self._pause(self._pause_after_failure(delivery), delivery)
            if not is_transient(result):
                self.counters.count("move_failed")
                can = self.transport.capabilities_of("queue", delivery.queue)
                if not (self.in_place or (self._may_keep and has_high_count(delivery, can))):
                    break
        settled = await self._settle(Settlement(delivery, Verb.REQUEUE))
        envelope = envelope_of(delivery, self.clock)
        return _settlement_result(decision, envelope, copy.routing_key, delay, landed=False), self._took_effect(
            settled, delivery
        )

    def _pause_after_failure(self, delivery: Delivery) -> float:
        """Return the pause of one message. Each has its own count, as one short fault may hit twenty copies."""
        identity = message_key(delivery)
        failed = self._copy_failures.pop(identity, 0) + 1
        self._copy_failures[identity] = failed
        if len(self._copy_failures) > _MAX_TRACKED_FAILURES:
            del self._copy_failures[next(iter(self._copy_failures))]
        return _COPY_RETRY_SECONDS[min(failed, len(_COPY_RETRY_SECONDS)) - 1]

    async def _copied(
        self, decision: Decision, delivery: Delivery, copy: Outgoing, delay: timedelta | None
    ) -> tuple[SettlementResult, bool]:
        self.consecutive_copy_failures = 0
        if self._copy_failures:
            self._copy_failures.pop(message_key(delivery), None)
        held = await self.acknowledge(delivery)
        return _settlement_result(decision, envelope_of(delivery, self.clock), copy.routing_key, delay), held

    def _build_copy(self, decision: Decision, delivery: Delivery, envelope: Envelope) -> Outgoing:
        now_ms = to_millis(self.clock.now())
        home = None if decision.outcome.copy == "own queue" else self._dead_letter_queue_of
        return build_copy(delivery, envelope, decision, origin=self._origin, now_ms=now_ms, queue=home)

    async def _pause(self, seconds: float, delivery: Delivery, behind: Sequence[Delivery] = ()) -> None:
        extra = self.extra_prefetch
        if not self._stopping and seconds > 0:
            if extra is not None:
                extra.add_waiting(delivery, behind)
            try:
                await self._pauses.pause(seconds)
            finally:
                if extra is not None:
                    extra.remove_waiting(delivery, behind)
        if self._stopping:
            raise Interrupted

    # Logs and metrics

    def redact(self, decision: Decision) -> Decision:
        """Remove the text of errors if it must not leave the program."""
        return decision if self.report.error_text else decision.without_error_text()

    def log_retry(self, decision: Decision, delivery: Delivery, attempt: int) -> None:
        """Log an attempt that has failed and is followed by another."""
        if decision.outcome.case is not Case.RETRY:
            return
        most = None if decision.policy is None else decision.policy.max_attempts
        which = f"attempt {attempt}" if most is None else f"attempt {attempt} of {most}"
        wait = f"in about {decision.delay.total_seconds():g} s" if decision.delay else "at once"
        message_id = envelope_of(delivery, self.clock).id
        self._retry_log.log(
            Diagnostic(
                RETRIED,
                "info" if decision.error is None else "warning",
                f"{which} failed, next attempt {wait}: {decision.reason}",
                delivery.queue,
                message_id=message_id,
                attempt=attempt,
                failure=decision.error,
            )
        )

    def _ended_without_copy(self, settled: Settled, delivery: Delivery) -> bool:
        self._excuse_if_failed(settled, delivery)
        return self._took_effect(settled, delivery)

    def _excuse_if_failed(self, settled: Settled, delivery: Delivery) -> None:
        if settled is Settled.FAILED and self.excuse is not None:
            self.excuse(delivery)

    def _took_effect(self, settled: Settled, delivery: Delivery) -> bool:
        if settled is not Settled.STALE:
            return settled is Settled.DONE
        self.report_stale(delivery)
        return False

    def record(self, decision: Decision, handled: SettlementResult, delivery: Delivery, envelope: Envelope) -> None:
        outcome = decision.outcome
        if outcome.second_counter:
            self.counters.count(outcome.second_counter)
        if outcome.case is not Case.RELEASED:
            self.counters.count(outcome.counter)
        if outcome.case is Case.RETRY or outcome.failed_as:
            self.history.note_failure(decision)
        if not handled.landed:
            return
        if outcome.case is Case.RETRY:
            if self.telemetry.metering:
                self.telemetry.retried(delivery.queue, envelope.type)
            if self.telemetry.tracing:
                trace.get_current_span().add_event(
                    "message.retried",
                    {
                        "messaging.destination.name": handled.target or "",
                        "messaging.acemq.retry_delay_ms": round((handled.delay or timedelta()).total_seconds() * 1000),
                        "messaging.acemq.reason": decision.reason or "",
                    },
                )
        if outcome.diagnostic:
            if self.telemetry.metering:
                self.telemetry.dead_lettered(delivery.queue, envelope.type, outcome.counter)
            if self.telemetry.tracing:
                trace.get_current_span().add_event(
                    "message.dead_lettered",
                    {
                        "messaging.destination.name": handled.target or "",
                        "messaging.acemq.reason": decision.reason or "",
                    },
                )
            self._report(
                outcome.diagnostic,
                "warning",
                f"moved to {handled.target}: {decision.error_header}",
                delivery,
                destination=handled.target,
                failure=decision.error,
            )

    def _report_failed_copy(self, delivery: Delivery, copy: Outgoing, result: port.PublishResult) -> None:
        self.telemetry.set_aside_failed(delivery.queue, copy.routing_key)
        is_missing = result.outcome is port.Published.UNROUTABLE and copy.routing_key.startswith(f"{delivery.queue}.")
        step = f". Declare {delivery.queue!r} with dead_letter=True" if is_missing else ""
        self._report(
            MOVE_FAILED,
            "error",
            f"a copy to {copy.routing_key} did not land ({result.outcome}: {result.error}); the original stays{step}",
            delivery,
            destination=copy.routing_key,
            failure=result.error,
        )

    def _report(
        self,
        name: str,
        level: Level,
        message: str,
        delivery: Delivery,
        *,
        destination: str | None = None,
        failure: BaseException | None = None,
    ) -> None:
        envelope = envelope_of(delivery, self.clock)
        self.report(
            Diagnostic(name, level, message, delivery.queue, destination, envelope.id, envelope.attempt, failure)
        )


def is_transient(result: port.PublishResult) -> bool:
    """Whether nothing was written, for a reason that ends by itself."""
    return result.outcome is Published.REFUSED and isinstance(
        result.error, port.Blocked | port.NotConnected | port.TimedOut
    )


def _settlement_result(
    decision: Decision,
    envelope: Envelope,
    target: str | None = None,
    delay: timedelta | None = None,
    *,
    landed: bool = True,
) -> SettlementResult:
    return SettlementResult(decision.outcome.counter, target, decision.reason, envelope.attempt, delay, landed)
