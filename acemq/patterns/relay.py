"""Publishes the records of an outbox: fetches them, publishes them outside of any transaction, and marks them."""

from __future__ import annotations

import asyncio
import itertools
import logging
import time
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from datetime import timedelta
from enum import StrEnum
from functools import partial
from typing import Any, Self, TypeAlias, TypeVar

import msgspec
from msgspec.structs import replace
from opentelemetry.trace import Span

from acemq._util.aio import Closable, Pauses, TaskSet, mark_as_read, shielded
from acemq._util.aio.deadline import Deadline
from acemq._util.inspection import implements
from acemq.core import headers as h
from acemq.core.clock import Duration, optional_duration, sleep, waits_for_clock
from acemq.core.connection import Connection, HealthPart, Runtime, runtime_of
from acemq.core.consuming import DrainResult, ShutdownOnce, is_transient
from acemq.core.publishing import publish_error
from acemq.core.telemetry import OUTBOX_FAILED, OUTBOX_RETIRED, OUTBOX_RETRYING, Diagnostic
from acemq.core.transport import MessageRefused, Outgoing, Phase, Published, PublishResult
from acemq.errors import AcemqError, PublishRefusedError
from acemq.patterns.relay_targets import RelayTargets
from acemq.stores import (
    OutboxBatch,
    OutboxDelaying,
    OutboxDiagnosing,
    OutboxFailingMany,
    OutboxKeeper,
    OutboxListening,
    OutboxRecord,
    OutboxRetiring,
    OutboxStore,
)
from acemq.stores.outbox import describe_target

log = logging.getLogger("acemq")

T = TypeVar("T")

Pace: TypeAlias = Callable[[OutboxStore, float, OutboxBatch], Awaitable[float]]
"""Returns the seconds until the next fetch, given the store, the relay's interval and the last batch."""

MAX_STORE_CALL_SECONDS = 60.0
"""Time limit of a call to the store. A connection to a server that has vanished may never report an error."""
MAX_RECORDS_PER_PUBLISH = 100
"""Records published at a time. The lease is checked before each such part."""
MAX_CONCURRENT_PASSES = 3
"""Passes at the same time: one fetches records while others wait for confirms and marks."""
BLOCKED_POLL_SECONDS = 0.2
"""Time after which a relay that cannot publish checks the connection again. That needs no query and no I/O."""
DUE_CHECK_SECONDS = 0.9
"""Time between two searches for delayed records: each poll at the default interval, not each fetch of a busy relay."""
MAINTENANCE_INTERVAL = timedelta(seconds=15)
"""Time between two purges. The age of the oldest record is measured, too."""
PURGE_BATCH_SIZE = 1_000
OLD_RECORD_AGE = timedelta(seconds=60)
"""Age of a waiting record from which the health is degraded."""


class RelaySweep(msgspec.Struct, frozen=True):
    """Result of one pass, or of `Outbox.sweep`."""

    published: int = 0
    failed: int = 0
    """Records with one more attempt, and retired ones."""
    given_back: int = 0
    """Records that were not tried or not written. They used no attempt."""
    errors: tuple[BaseException, ...] = ()
    """Errors of the failed records, and of the store while it marked records."""

    def __add__(self, other: RelaySweep) -> RelaySweep:
        return RelaySweep(
            self.published + other.published,
            self.failed + other.failed,
            self.given_back + other.given_back,
            self.errors + other.errors,
        )


class RelayState(StrEnum):
    """What a relay is doing."""

    RUNNING = "running"
    HELD_UP = "held_up"
    """The connection is down, or the broker is blocked. The relay fetches nothing."""
    FAILING = "failing"
    """The store raises errors. The relay tries again and again."""
    CLOSED = "closed"


class RelayCounters(msgspec.Struct):
    """Numbers of a relay since it was created."""

    published: int = 0
    failed: int = 0
    given_back: int = 0
    sweeps: int = 0
    lease_lost: int = 0
    """Records that were marked too late. Another relay had fetched them, and publishes them again."""


class OutboxPublisher:
    """Publishes records in passes. Several may run side by side, as they never fetch the same records."""

    def __init__(self, runtime: Runtime, store: OutboxStore, interval: float = 1.0) -> None:
        self._runtime, self._store = runtime, store
        self._producer, self._telemetry, self._clock = runtime.producer, runtime.telemetry, runtime.clock
        self._targets = RelayTargets(runtime)
        self._delaying = store if implements(store, OutboxDelaying) else None
        self._next_due_check, self._due_check = self._clock.monotonic(), DUE_CHECK_SECONDS * min(interval, 1.0)
        self.limits_due_checks = True
        self.counters = RelayCounters()

    async def sweep(self, most: int) -> RelaySweep:
        """Make passes until one publishes nothing, since each has one record of a key. No record is tried twice."""
        total, seen = RelaySweep(), set[str]()
        if not self._runtime.scope_rules.may_use(OutboxStore, self._store):
            return total
        while (room := most - len(seen)) > 0:
            # A store without backoff offers the failed records again.
            batch, lease_until = await self.fetch(room + total.failed)
            new = [record for record in batch.records if record.id not in seen][:room]
            if others := {record.id for record in batch.records}.difference(record.id for record in new):
                await _answer_of(self._store.give_back(sorted(others), batch.token))
            seen.update(record.id for record in (*new, *batch.unreadable))
            done = await self.publish_and_mark(replace(batch, records=new), lease_until)
            total += done
            if not done.published:
                break
        return total

    async def fetch(self, most: int) -> tuple[OutboxBatch, float]:
        """Fetch a batch. Return it with the end of its lease."""
        has_records = await self._release_due(most)
        asked = self._clock.monotonic()  # before the call, because its duration counts towards the lease
        batch = await _answer_of(self._store.claim(most)) if has_records else OutboxBatch()
        self.counters.sweeps += 1
        return batch, asked + batch.lease.total_seconds()

    async def _release_due(self, most: int) -> bool:
        """Release the delayed records that are due. Return False if that has shown the outbox to be idle."""
        began = self._clock.monotonic()
        if self._delaying is None or (self.limits_due_checks and began < self._next_due_check):
            return True
        released = await _answer_of(self._delaying.release_due(self._clock.now(), most))
        if released != most:
            self._next_due_check = began + self._due_check
        return released is not None

    async def publish_and_mark(self, batch: OutboxBatch, lease_until: float) -> RelaySweep:
        """Publish a batch and mark it. If the store fails to mark, that is tried again while the lease runs."""
        ready, refused = await self._targets.check(batch.records, self._limit)
        results = [self._refusal(record, error) for record, error in refused]
        records = [*(record for record, _ in refused), *ready]
        messages = [_outgoing(record) for record in records]
        while len(results) < len(messages):
            left = lease_until - self._clock.monotonic()
            if left <= 0:
                break  # another relay may have them by now
            window = messages[len(results) : len(results) + MAX_RECORDS_PER_PUBLISH]
            results += await self._publish(window, records[len(results) :], min(left, self._limit))
        return await self._mark(replace(batch, records=records), results, lease_until)

    def _refusal(self, record: OutboxRecord, error: AcemqError) -> PublishResult:
        result = PublishResult(Published.REFUSED, error)
        if not is_transient(result):
            self._telemetry.relayed(record.exchange, record.routing_key, None, None, error)
        return result

    @property
    def _limit(self) -> float:
        return self._producer.timeout.total_seconds()

    async def _publish(
        self, window: Sequence[Outgoing], records: Sequence[OutboxRecord], within: float
    ) -> Sequence[PublishResult]:
        telemetry = self._telemetry
        spans: Sequence[Span | None] = [None] * len(window)
        if telemetry.tracing:
            spans = [telemetry.relay_span(each.exchange, each.routing_key, each.headers) for each in window]
        results = await self._producer.publish_copies(window, timedelta(seconds=within))
        if telemetry.tracing or telemetry.metering:
            now = self._clock.now()
            for outgoing, record, span, result in zip(window, records, spans, results, strict=False):
                lag = (now - record.created_at).total_seconds() if result.outcome is Published.ROUTED else None
                if not is_transient(result):
                    telemetry.relayed(outgoing.exchange, outgoing.routing_key, lag, span, result.error)
                elif span is not None:
                    span.end()
        for span in spans[len(results) :]:
            if span is not None:
                span.end()  # not published in this part; the next one opens it again
        return results

    async def _mark(self, batch: OutboxBatch, results: Sequence[PublishResult], lease_until: float) -> RelaySweep:
        store, token, errors = self._store, batch.token, list[BaseException]()
        keeper = store if implements(store, OutboxKeeper) else None
        retiring = store if implements(store, OutboxRetiring) else None
        out = [record.id for record, result in zip(batch.records, results, strict=False) if _is_published(result)]
        failures = [
            (record, result)
            for record, result in zip(batch.records, results, strict=False)
            if not _is_published(result) and not is_transient(result)
        ]
        tried = {*out, *(record.id for record, _ in failures)}
        back = [record.id for record in batch.records if record.id not in tried]

        async def mark(call: Callable[[], Awaitable[int]], count: int) -> int:
            changed = await self._mark_with_retry(call, lease_until, errors)
            if changed is None:
                return 0
            self.counters.lease_lost += count - changed
            return changed

        if out:
            self.counters.published += len(out)
            await mark(lambda: store.published(out, token), len(out))
        to_retry: list[tuple[OutboxRecord, BaseException]] = []
        refusals = [publish_error(result, _outgoing(record)) for record, result in failures]
        await self._producer.missing_queues.explain(refusals)
        for (record, result), error in zip(failures, refusals, strict=True):
            errors.append(error)
            self.counters.failed += 1
            if retiring is not None and isinstance(result.error, MessageRefused):
                if await mark(partial(retiring.retire, record.id, str(error), token), 1):
                    self._report_retired(record, "cannot be published", error)
            elif keeper is not None and record.attempts + 1 >= keeper.max_attempts:
                if await mark(partial(store.failed, record.id, str(error), token), 1):
                    self._report_retired(record, f"failed {keeper.max_attempts} times", error)
            else:
                to_retry.append((record, error))
        self._report_first_failures(to_retry)
        texts = {record.id: str(error) for record, error in to_retry}
        if len(texts) > 1 and implements(store, OutboxFailingMany):
            await mark(partial(store.failed_many, texts, token), len(texts))
        else:
            for id, text in texts.items():
                await mark(partial(store.failed, id, text, token), 1)
        if back:
            self.counters.given_back += await mark(lambda: store.give_back(back, token), len(back))
        for record in batch.unreadable:
            errors.append(self._unreadable(record))
        return RelaySweep(len(out), len(failures) + len(batch.unreadable), len(back), tuple(errors))

    def _unreadable(self, record: OutboxRecord) -> PublishRefusedError:
        exchange, key = record.exchange, record.routing_key
        error = PublishRefusedError(record.last_error or "", exchange=exchange, routing_key=key, message_id=record.id)
        self.counters.failed += 1
        self._telemetry.relayed(exchange, key, None, None, error)
        self._report_retired(record, "cannot be read", error)
        return error

    async def _mark_with_retry(
        self, call: Callable[[], Awaitable[int]], lease_until: float, errors: list[BaseException]
    ) -> int | None:
        """Return how many records changed. `None`: it failed until the lease ended; they are fetched again."""
        wait = 0.05
        while True:
            try:
                return await _answer_of(call())
            except Exception as error:
                if self._clock.monotonic() + wait >= lease_until:
                    errors.append(error)
                    return None
            await sleep(self._clock, wait)
            wait = min(2 * wait, 1.0)

    def _report_first_failures(self, failures: Sequence[tuple[OutboxRecord, BaseException]]) -> None:
        """Report once for each destination: one missing queue may fail thousands of records."""
        by_destination: dict[str, list[tuple[OutboxRecord, BaseException]]] = {}
        for record, error in failures:
            if not record.attempts:
                by_destination.setdefault(record.exchange or record.routing_key, []).append((record, error))
        for where, ((record, error), *others) in by_destination.items():
            more = f", as are {len(others)} more" if others else ""
            text = f"record {record.id} to {where!r} failed and is tried again{more}: {error}"
            self._runtime.report(
                Diagnostic(OUTBOX_RETRYING, "warning", text, destination=where, message_id=record.id, failure=error)
            )

    def _report_retired(self, record: OutboxRecord, why: str, error: BaseException) -> None:
        where = record.exchange or record.routing_key
        text = f"record {record.id} to {where!r} {why} and is retired; release or discard it: {error}"
        self._runtime.report(
            Diagnostic(OUTBOX_RETIRED, "error", text, destination=where, message_id=record.id, failure=error)
        )


async def _answer_of(call: Awaitable[T]) -> T:
    """Await a call to the store. It has a task of its own, as a driver that hangs may also ignore a cancellation."""
    asked = asyncio.ensure_future(call)
    asked.add_done_callback(mark_as_read)
    try:
        await asyncio.wait({asked}, timeout=MAX_STORE_CALL_SECONDS)
    finally:
        if is_late := asked.cancel():
            await asyncio.wait({asked}, timeout=1)
    if is_late:
        raise TimeoutError(f"no answer within {MAX_STORE_CALL_SECONDS:g} s")
    if asked.cancelled():
        raise AcemqError("the call was cancelled, but not by the relay")
    return asked.result()


def _is_published(result: PublishResult) -> bool:
    return result.outcome is Published.ROUTED


def _outgoing(record: OutboxRecord) -> Outgoing:
    headers = h.without_broker_headers(record.headers)  # copied from the message that was being handled
    headers.pop(h.TARGET, None)
    mandatory = headers.pop(h.MANDATORY, True) is not False
    return Outgoing(
        exchange=record.exchange,
        routing_key=record.routing_key,
        body=record.body,
        headers=headers,
        message_id=record.id,
        content_type=record.content_type,
        mandatory=mandatory,
    )


class OutboxRelay(Closable):
    """Publishes committed records of an outbox. Made by `Outbox.relay`; the end of its block closes it."""

    def __init__(self, connection: Connection, store: OutboxStore, *, interval: timedelta, batch: int) -> None:
        self._runtime, self._store = runtime_of(connection), store
        self._interval, self._batch = interval.total_seconds(), batch
        self._publisher = OutboxPublisher(self._runtime, store, self._interval)
        self.counters = self._publisher.counters
        self.state = RelayState.RUNNING
        self.last_error: str | None = None
        self.name = f"outbox {getattr(store, 'name', 'relay')}"
        """Name of its part in the connection's health."""
        self._wake, self._is_waiting = asyncio.Event(), False
        self._pace: Pace | None = None
        self._tasks: list[asyncio.Task[None]] = []
        self._passes: set[asyncio.Task[RelaySweep]] = set()
        self._maintenance = TaskSet()
        self._stop = ShutdownOnce()

    async def start(self) -> Self:
        store = self._store
        self._runtime.check_usable()
        rules = self._runtime.scope_rules
        if not (rules.may_consume(self.name) and rules.may_use(OutboxStore, store)):
            self.state = RelayState.CLOSED
            return self
        if implements(store, OutboxKeeper):
            await store.check()
        self._runtime.attach(self, self.close)  # after the last wait, so that a close finds all tasks
        names = (self.name if n == 1 else f"{self.name} ({n})" for n in itertools.count(1))
        self.name = next(name for name in names if not self._runtime.checks.has(name))
        self._runtime.checks.add(self.name, self._health)
        self._start_task(self._run())
        if implements(store, OutboxListening):
            self._start_task(self._listen(store))
        if implements(store, OutboxKeeper):
            self._start_task(self._maintain(store))
        return self

    @property
    def is_busy(self) -> bool:
        """Whether it fetches or publishes records, or is about to. Otherwise it waits for a commit or for its clock."""
        is_running = bool(self._tasks) and not self._tasks[0].done()
        is_publishing = not all(map(waits_for_clock, self._passes))
        return is_running and (is_publishing or self._wake.is_set() or not self._is_waiting)

    def _set_pace(self, pace: Pace) -> None:
        """For a test harness, whose clock stands or jumps: `pace` chooses the waits between fetches."""
        self._pace, self._publisher.limits_due_checks = pace, False

    def wake(self) -> None:
        """Fetch records now. Call it after a commit that the store cannot notice."""
        self._wake.set()

    async def close(self, timeout: Duration | None = None) -> None:
        """Fetch no more records, and finish those under way, for at most `timeout`. Default: 10 s.

        Records that are not marked by then are published again after their lease.
        """
        await self._stop.once(self._close, optional_duration("timeout", timeout, zero=True), timedelta(seconds=10))

    async def drain(self, timeout: Duration | None = None) -> None:
        """The same as `close()`."""
        await self.close(timeout)

    async def _close(self, deadline: Deadline) -> DrainResult:
        if not self._tasks:
            return DrainResult()
        self.wake()
        main, *others = self._tasks
        try:
            for task in others:
                task.cancel()
            finished = await deadline.wait_for(asyncio.wait({main, *self._maintenance}))
        finally:
            started = (*self._tasks, *self._passes, *self._maintenance)
            left: set[asyncio.Task[Any]] = {task for task in started if not task.done()}
            # Not `others` again: a second cancellation would interrupt the clean-up of their driver.
            for task in left.difference(others):
                task.cancel()
            if left:
                await asyncio.wait(left, timeout=1)
            self.state = RelayState.CLOSED
            self._runtime.detach(self)
            self._runtime.checks.drop(self.name)
            self._runtime.telemetry.outbox_oldest.pop(self, None)
        return DrainResult(finished=finished)

    def _start_task(self, work: Coroutine[Any, Any, None]) -> None:
        self._tasks.append(asyncio.create_task(work, name=f"{self.name} of {self._runtime.name}"))

    # The loop

    async def _run(self) -> None:
        pauses = Pauses(self._interval, max(self._interval, 30.0))
        while not self._stop.is_asked:
            if not self._can_publish():
                self.state = RelayState.HELD_UP
                await self._wait(min(self._interval, BLOCKED_POLL_SECONDS))
                continue
            if len(self._passes) >= MAX_CONCURRENT_PASSES:
                await self._wait(self._interval)
                continue
            try:
                batch, lease_until = await self._publisher.fetch(self._batch)
            except Exception as error:
                self._report_store_failure(error)
                await self._wait(pauses.next())
                continue
            self.state, self.last_error = RelayState.RUNNING, None
            pauses.reset()
            if batch.records or batch.unreadable:
                self._start_pass(batch, lease_until)
            if len(batch.records) < self._batch:
                pace = self._pace
                await self._wait(self._interval if pace is None else await pace(self._store, self._interval, batch))
        if self._passes:
            await asyncio.wait(self._passes)

    def _start_pass(self, batch: OutboxBatch, lease_until: float) -> None:
        task = asyncio.create_task(self._publisher.publish_and_mark(batch, lease_until))
        self._passes.add(task)
        task.add_done_callback(partial(self._pass_ended, batch.records))

    def _pass_ended(self, records: Sequence[OutboxRecord], task: asyncio.Task[RelaySweep]) -> None:
        self._passes.discard(task)
        if task.cancelled():
            return
        if (error := task.exception()) is not None:
            log.error(
                "a pass of %s failed inside the library; its records are published again", self.name, exc_info=error
            )
        elif task.result().published:
            self._wake.set()  # the next record of a key may go now
        elif task.result().failed and len(records) == self._batch and not all(record.attempts for record in records):
            # Good records may wait behind these. Mere retries do not hurry: a store without backoff would repeat them.
            self._wake.set()

    def _can_publish(self) -> bool:
        state, gate = self._runtime.transport.state, self._runtime.producer.gate
        return state.phase is Phase.CONNECTED and state.blocked is None and not gate.awaits_declaration

    async def _wait(self, length: float) -> None:
        """Return after `wake`, or after `length` seconds. A call of `wake` since the last wait counts."""
        timer = self._runtime.clock.call_later(length, self._wake.set)
        self._is_waiting = True
        try:
            await self._wake.wait()
        finally:
            self._is_waiting = False
            timer.cancel()
        if not self._stop.is_asked:
            self._wake.clear()

    def _report_store_failure(self, error: BaseException) -> None:
        report = self._runtime.report
        text = report.named(error)
        if self.state is not RelayState.FAILING:
            said = f"the outbox store fails, and is tried again: {text}"
            report(Diagnostic(OUTBOX_FAILED, "error", said, failure=report.shown(error)))
        self.state, self.last_error = RelayState.FAILING, text

    # Beside the loop

    async def _listen(self, store: OutboxListening) -> None:
        """Listen for commits, and reconnect after a failure. The relay also fetches at its interval."""
        pause = 0.5
        while True:
            began = time.monotonic()
            try:
                await store.listen(self.wake)
            except Exception as error:
                self.last_error = f"not woken: {type(error).__name__}: {error}"
            pause = 0.5 if time.monotonic() - began > 30 else min(2 * pause, 5.0)
            await asyncio.sleep(pause)

    async def _maintain(self, store: OutboxKeeper) -> None:
        """Purge records that were kept long enough, and measure the age of the oldest one if metrics are on."""
        telemetry = self._runtime.telemetry
        while True:
            try:
                if telemetry.metering:
                    await self._measure(store)
                while await self._maintained(store.purge(batch=PURGE_BATCH_SIZE)) == PURGE_BATCH_SIZE:
                    await asyncio.sleep(0.05)
            except Exception as error:  # the loop reports a store that fails, and nothing depends on this task
                self.last_error = f"not purged: {type(error).__name__}: {error}"
            await sleep(self._runtime.clock, MAINTENANCE_INTERVAL.total_seconds())

    async def _measure(self, store: OutboxKeeper) -> None:
        ages = self._runtime.telemetry.outbox_oldest
        try:
            oldest = (await self._maintained(store.status())).oldest
        except Exception:
            ages.pop(self, None)  # its last value would hide a relay that cannot read the outbox
            raise
        ages[self] = 0.0 if oldest is None else oldest.total_seconds()

    async def _maintained(self, call: Awaitable[T]) -> T:
        """Await a call of the store that a close lets end. Cancelled while it connects, aiosqlite leaks the file."""
        task = self._maintenance.start(_answer_of(call))
        return await shielded(task, expected=Exception)

    async def _health(self) -> HealthPart:
        if self._tasks[0].done():
            return HealthPart("", "down", "the relay does not run any more; start it again")
        if self.state is RelayState.FAILING:
            return HealthPart("", "down", f"the outbox store fails: {self.last_error}")
        if implements(self._store, OutboxKeeper):
            status = await self._store.status()
            if status.retired:
                command = f"acemq outbox retired --max-attempts {self._store.max_attempts}"
                return HealthPart("", "degraded", f"{status.retired} records are retired; see `{command}`")
            if status.oldest is not None and status.oldest > OLD_RECORD_AGE:
                detail = f"the oldest record waits for {status.oldest.total_seconds():.0f} s"
                for record in await self._store.failing(1) if implements(self._store, OutboxDiagnosing) else ():
                    detail += f"; record {record.id} to {describe_target(record.exchange, record.routing_key)} fails"
                return HealthPart("", "degraded", detail)
        return HealthPart("", "up", "nothing is relayed now" if self.state is RelayState.HELD_UP else "")
