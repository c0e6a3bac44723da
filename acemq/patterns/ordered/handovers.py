"""Leaves partitions to the other processes while this one cannot serve them."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import timedelta
from functools import partial

from acemq._util.aio import TaskSet
from acemq._util.inspection import implements
from acemq.core.builds import LONGEST_PAUSE, UNREADABLE_AFTER
from acemq.core.optional_parts import Claims
from acemq.engine.connection import HealthPart, Runtime
from acemq.engine.consuming import Consumer
from acemq.engine.telemetry import IDEMPOTENCY_FAILED, Diagnostic
from acemq.errors import AcemqError
from acemq.patterns.ordered.partition import Halt, HeldKey, PartitionContext, for_broker, halt_text
from acemq.patterns.ordered.partition_consumer import PartitionConsumer
from acemq.patterns.ordered.served import ServedPartitions

log = logging.getLogger("acemq")

CHECK_SECONDS = 1.0
"""Pause between two looks at the halts or the claims, and between two probes of a store that fails."""
FIRST_OFFER_AFTER = timedelta(seconds=1)
TAKEN_SECONDS = 1.5 * LONGEST_PAUSE.total_seconds()
"""A process that keeps the partition for so long has decoded the message, or it would have offered it, too."""
DELIVERY_SECONDS = 5.0
"""Longest wait for the halted message of a partition that was taken back."""
_DELIVERY_CHECK_SECONDS = 0.05

PATIENCE_SECONDS = 10.0
"""Time for which claims must fail or wait, while no message is settled, before the store is probed."""
PROBE_SECONDS = 5.0
_PROBE_KEY = "acemq: probe"
"""No message has this key, so a probe changes nothing."""

type Probe = Callable[[], Awaitable[object]]


class BuildWatch:
    """Offers a partition to the other processes while it is halted at a body that this build cannot decode.

    The process releases the partition, and takes it back only if it stays free. Each old process that gets it does the
    same, so it reaches a new one, even one that has its share already. Until another process has taken the partition,
    this one still reports the halt and the held keys, and obeys an operator.
    """

    def __init__(
        self, runtime: Runtime, served: ServedPartitions, take_over_seconds: float, on_change: Callable[[], None]
    ) -> None:
        """`take_over_seconds`: the time within which another process takes a free partition."""
        self._runtime = runtime
        self._served = served
        self._take_over_seconds = take_over_seconds
        self._on_change = on_change
        self._offers: dict[int, _Offer] = {}
        self._kept_until: dict[int, float] = {}

    @property
    def halts(self) -> dict[int, Halt]:
        """The halts of the offered partitions that no other process has taken."""
        return {offer.halt.partition: offer.halt for offer in self._untaken}

    @property
    def held_keys(self) -> dict[int, list[HeldKey]]:
        """The keys that these partitions held when they were released."""
        return {offer.halt.partition: offer.held_keys for offer in self._untaken}

    @property
    def _untaken(self) -> list[_Offer]:
        offers = self._offers.copy()  # the thread of a metrics exporter reads this, too
        return [offer for offer in offers.values() if not offer.was_taken]

    def withdraw(self, partition: int) -> asyncio.Event:
        """Take an offered partition back at once. The event is set when the offer has ended."""
        offer = self._offers[partition]
        offer.withdrawn.set()
        return offer.ended

    async def run(self) -> None:
        async with asyncio.TaskGroup() as offers:
            while True:
                await asyncio.sleep(CHECK_SECONDS)
                for partition, consumer in self._served.consumers.items():
                    if (halt := consumer.halt) is not None and consumer.head.awaits_build and self._is_due(halt):
                        offer = _Offer(halt, consumer.held_keys, self._served.release(partition))
                        self._offers[partition] = offer
                        offers.create_task(self._follow(offer, consumer.head.partition))

    def _is_due(self, halt: Halt) -> bool:
        served = self._served
        if not served.may_take or halt.partition in served.leaving or halt.partition in self._offers:
            return False
        is_kept = time.monotonic() < self._kept_until.get(halt.partition, 0.0)
        return not is_kept and FIRST_OFFER_AFTER <= self._runtime.clock.now() - halt.since < UNREADABLE_AFTER

    async def _follow(self, offer: _Offer, context: PartitionContext) -> None:
        served = self._served
        halt = offer.halt
        partition = halt.partition
        name = f"offer of {served.queues[partition]}"

        async def health() -> HealthPart:
            if offer.was_taken:
                return HealthPart(name, "up")
            return HealthPart(name, "degraded", halt_text(context, for_broker(halt)))

        context.offered_halts[partition] = halt
        served.withheld.add(partition)
        self._runtime.checks.add(name, health)
        try:
            await offer.release
            if await self._stays_free(partition, offer) and served.may_take:
                await served.each([partition], self._take_back)
        finally:
            self._runtime.checks.drop(name)
            served.withheld.remove(partition)
            del self._offers[partition]
            offer.ended.set()
        self._on_change()

    async def _stays_free(self, partition: int, offer: _Offer) -> bool:
        """Wait until no process takes the partition any more, or until one keeps it."""
        free_at = taken_at = time.monotonic()
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(CHECK_SECONDS):
                    await offer.withdrawn.wait()
            if await self._is_claimed(partition):
                offer.was_taken = True
                taken_at = time.monotonic()
            else:
                free_at = time.monotonic()
            if offer.withdrawn.is_set():
                return not offer.was_taken
            if free_at - taken_at >= self._take_over_seconds:
                return True
            if taken_at - free_at >= TAKEN_SECONDS:
                return False

    async def _is_claimed(self, partition: int) -> bool:
        """A wrong `False` does no harm, because the broker gives a partition to only one consumer."""
        transport = self._runtime.transport
        with suppress(AcemqError, TimeoutError):
            async with asyncio.timeout(self._take_over_seconds):
                return implements(transport, Claims) and await transport.is_claimed(self._served.queues[partition])
        return False

    async def _take_back(self, partition: int) -> None:
        await self._served.take(partition)
        consumer = self._served.consumers[partition]
        now = time.monotonic()
        self._kept_until[partition] = now + LONGEST_PAUSE.total_seconds()
        # The offer reports the halt and the held keys until the new consumer does.
        while not consumer.knows_its_stops and time.monotonic() < now + DELIVERY_SECONDS:
            await asyncio.sleep(_DELIVERY_CHECK_SECONDS)


class _Offer:
    def __init__(self, halt: Halt, held_keys: list[HeldKey], release: asyncio.Task[None]) -> None:
        self.halt = halt
        self.held_keys = held_keys
        self.release = release
        self.was_taken = False
        self.withdrawn = asyncio.Event()
        self.ended = asyncio.Event()


class StoreWatch:
    """Leaves the partitions to other processes while this one cannot reach its idempotency store or its database.

    It watches the claims of the partitions, and calls the store only after they have stood still.

    The process takes none until the store answers again. If the store is down for all processes, the messages therefore
    wait in the broker. They are not passed round, which would count as deliveries.
    """

    def __init__(self, runtime: Runtime, served: ServedPartitions, on_change: Callable[[], None]) -> None:
        self._runtime = runtime
        self._served = served
        self._on_change = on_change
        self._probes = TaskSet(lambda name, error: None)  # `_failure_of` reads the error, unless it comes too late

    async def run(self) -> None:
        while True:
            probe = await self._wait_for_standstill()
            settled = self._settled
            failure = await self._failure_of(probe)
            if failure is not None and settled == self._settled:
                await self._stand_aside(probe, failure)

    @property
    def _settled(self) -> int:
        return sum(each.settled for each in self._served.consumers.values())

    async def _wait_for_standstill(self) -> Probe:
        still = 0.0
        while True:
            settled = self._settled
            await asyncio.sleep(CHECK_SECONDS)
            probe = next(filter(None, map(self._probe_for, self._served.consumers.values())), None)
            if probe is None or settled != self._settled:
                still = 0.0
            elif (still := still + CHECK_SECONDS) >= PATIENCE_SECONDS:
                return probe

    async def _failure_of(self, probe: Probe) -> str | None:
        """Return why the store does not answer. A call that hangs may ignore its cancellation, so it has a task."""

        async def call() -> None:
            await probe()

        asking = self._probes.start(call(), "probes the idempotency store")
        try:
            await asyncio.wait({asking}, timeout=PROBE_SECONDS)
        finally:
            asking.cancel()
        if not asking.done() or asking.cancelled():
            return f"no answer within {PROBE_SECONDS:g} s"
        error = asking.exception()
        return None if error is None else self._runtime.report.named(error)

    async def _stand_aside(self, probe: Probe, failure: str) -> None:
        served = self._served
        name = f"partitions of {served.name}"
        has_claims = any(each.claim_failures.store is not None for each in served.consumers.values())
        store = "the idempotency store" if has_claims else "the database"
        text = f"{store} fails, so this process leaves {served.name!r} to the others: {failure}"

        async def health() -> HealthPart:
            return HealthPart(name, "degraded", text)

        self._runtime.report(Diagnostic(IDEMPOTENCY_FAILED, "error", text, served.name))
        self._runtime.checks.add(name, health)
        served.store_failure = failure
        try:
            self._release_all()
            self._on_change()
            while await self._failure_of(probe) is not None:
                await asyncio.sleep(CHECK_SECONDS)
                self._release_all()
        finally:
            self._runtime.checks.drop(name)
        log.info("%s answers again, so this process takes part in %r again", store, served.name)
        served.store_failure = None
        self._on_change()

    def _release_all(self) -> None:
        """Release each partition in which a key could go on elsewhere. Cancel claims that hang, but no handler."""
        if self._served.is_paused:
            return
        for partition, consumer in self._served.consumers.items():
            if consumer.head.partition.permits is not None or not consumer.needs_operator:
                self._served.release(partition)
                if 0 < consumer.in_flight <= consumer.claim_failures.unanswered:
                    consumer.within(timedelta())

    def _probe_for(self, consumer: PartitionConsumer) -> Probe | None:
        """Return a call that tests the store, if messages of the consumer wait for it."""
        outages = self._runtime.env.outages
        if outages is not None and consumer.outage is not None and (consumer.in_flight or consumer.held):
            return outages.check
        claims = consumer.claim_failures
        has_failed = claims.in_a_row and (consumer.in_flight or consumer.held)
        if claims.store is None or not (has_failed or claims.unanswered):
            return None
        if has_failed and not self._has_running_handlers:
            return partial(claims.store.release, _PROBE_KEY, 0)
        # Slow handlers may have all connections of the pool. A renewal does not wait for those, unlike a release.
        return partial(claims.store.renew, _PROBE_KEY, 0, lease=timedelta(seconds=PROBE_SECONDS))

    @property
    def _has_running_handlers(self) -> bool:
        """Whether a handler of any queue is past its claim."""
        consumers = self._runtime.consumers
        return any(isinstance(each, Consumer) and each.in_flight > each.claim_failures.unanswered for each in consumers)
