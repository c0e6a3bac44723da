"""Notices that a dead-letter, parked, retry or delay queue has vanished, reports the loss, and declares it again.

These queues have no consumer, so a broker's policy may delete them as unused. The first sign is a message that none of
them takes. A connection that has no such message asks the broker nothing.
"""

import asyncio
from math import inf

from acemq.core.clock import Clock
from acemq.core.topology import SCHEDULE_EXCHANGE
from acemq.core.transport import ApplyMode, Outgoing
from acemq.engine.connection.health import Checks, HealthPart
from acemq.engine.connection.topology import BrokerTopology
from acemq.engine.telemetry import QUEUE_LOST, Diagnostic, Reporter, Telemetry
from acemq.errors import AcemqError

PART_NAME = "lost queues"
LOSS_SHOWN_SECONDS = 3_600.0


class LostQueues:
    def __init__(
        self, topology: BrokerTopology, checks: Checks, report: Reporter, telemetry: Telemetry, clock: Clock
    ) -> None:
        self._topology = topology
        self._checks = checks
        self._report = report
        self._telemetry = telemetry
        self._clock = clock
        self._lock = asyncio.Lock()
        """Lets the first of many returned messages report the loss. The others then find the queue."""
        self._still_missing: dict[str, float] = {}
        """When each queue was reported that could not be declared again."""
        self._last_text = ""
        self._last_lost: list[str] = []
        self._lost_at: dict[str, float] = {}

    async def restore_target_of(self, unroutable: Outgoing) -> bool:
        """Return whether the message was for a queue of acemq's own that exists now, so that it can be sent again."""
        queue = unroutable.routing_key
        topology = self._topology
        if unroutable.exchange not in ("", SCHEDULE_EXCHANGE) or queue not in topology.helper_queues:
            return False
        try:
            if await topology.is_unavailable(queue):
                return False
            async with self._lock:
                return not await self._missing_among([queue]) or await self._restore(queue)
        except AcemqError:  # The broker does not answer. The sender reports its failure, and tries again.
            return False

    async def _missing_among(self, queues: list[str]) -> list[str]:
        """`exists` would not do: on Kafka, it finds the declaration of a queue whose topic was deleted."""
        plan = await self._topology.apply(self._topology.helper_queues.topology_of(queues), ApplyMode.REPORT)
        missing = {each.name for each in plan.findings if each.kind == "queue" and each.verdict == "missing"}
        return [each for each in queues if each in missing]

    async def _restore(self, queue: str) -> bool:
        topology = self._topology
        # What has deleted one queue has probably deleted those beside it, too.
        lost = [queue, *await self._missing_among(topology.helper_queues.beside(queue))]
        if not topology.may_create:
            self._note_loss(lost, obstacle="topology= lets this connection create nothing")
            return False
        obstacle: str | None = "the broker has not answered"
        try:
            await topology.ensure(topology.helper_queues.topology_of(lost))
            obstacle = None
        except AcemqError as error:
            obstacle = str(error)
        finally:
            self._note_loss(lost, obstacle=obstacle)  # After a cancellation, the next message may find the queue.
        return obstacle is None

    def _note_loss(self, lost: list[str], *, obstacle: str | None) -> None:
        """Report a loss once, or once an hour while its `obstacle` lasts."""
        now = self._clock.monotonic()
        unreported = [each for each in lost if now - self._still_missing.get(each, -inf) >= LOSS_SHOWN_SECONDS]
        if obstacle is None:
            self._still_missing = {each: at for each, at in self._still_missing.items() if each not in lost}
        else:
            self._still_missing |= dict.fromkeys(unreported, now)
        self._last_text = _loss_text(lost, obstacle)
        self._last_lost = lost
        self._lost_at |= dict.fromkeys(lost, now)
        if not self._checks.has(PART_NAME):
            self._checks.add(PART_NAME, self._check)
        if unreported:
            self._telemetry.topology_lost()
            self._report(Diagnostic(QUEUE_LOST, "error", self._last_text, lost[0]))

    def _check(self) -> HealthPart:
        now = self._clock.monotonic()
        recent = [each for each, at in self._lost_at.items() if now - at < LOSS_SHOWN_SECONDS]
        if not recent:
            return HealthPart(PART_NAME, "up")
        text = self._last_text
        if earlier := [repr(each) for each in recent if each not in self._last_lost]:
            text += f". Also lost in the last hour: {', '.join(earlier)}"
        return HealthPart(PART_NAME, "degraded", text)


def _loss_text(lost: list[str], obstacle: str | None) -> str:
    names = ", ".join(map(repr, lost))
    which = "that queue" if len(lost) == 1 else "these queues"
    remedy = f"acemq has declared {which} again" if obstacle is None else f"acemq cannot declare {which}: {obstacle}"
    return (
        f"the broker no longer had {names}, and any messages there are lost. {remedy.rstrip('.')}. "
        "Look for a policy or a program that deletes unused queues"
    )
