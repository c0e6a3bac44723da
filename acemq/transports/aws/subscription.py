"""A subscription: keeps long polls open while there is room, and passes their messages to its sink."""

import asyncio
import logging
from collections.abc import Callable
from datetime import timedelta
from itertools import dropwhile
from math import inf

from acemq._util.aio import supervise
from acemq.core.transport import (
    Blocked,
    Delivery,
    LostBy,
    QueueMissing,
    Sink,
    SubscriptionPhase,
    SubscriptionState,
    TimedOut,
)
from acemq.errors import AcemqError, ClosedError
from acemq.transports.base.subscription import LeasedSubscription

from .capabilities import MAX_BATCH_ENTRIES
from .directory import AwsDirectory
from .polls import OpenPolls
from .receive import SHORTEST_POLL_SECONDS, SqsReceiver
from .reconnector import MAX_FAILURE_PAUSE_SECONDS, AwsReconnector
from .settle import AwsSettler, SqsLease

MAX_POLLS = 4
MAX_WAIT_FOR_ROOM_SECONDS = 1.0
"""A poll waits for room for a full batch only so long, as slow handlers may keep the rest."""

log = logging.getLogger("acemq.aws")


class SqsSubscription(LeasedSubscription[SqsLease]):
    def __init__(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        lease: timedelta | None,
        server: AwsReconnector,
        directory: AwsDirectory,
        settler: AwsSettler,
        open_polls: OpenPolls,
        on_close: Callable[[SqsSubscription], None],
    ) -> None:
        super().__init__(queue, sink, prefetch, server.options.clock, log, exclusive=False)
        self._server = server
        self._settler = settler
        self._open_polls = open_polls
        self._on_close = on_close
        self._receiver = SqsReceiver(server, directory, queue, self, lease, self._give_up_successors)
        self._polls: dict[asyncio.Task[None], int] = {}
        """Open polls, with the number of messages that each has asked for."""
        self._wanted_polls = 1
        self._worthwhile_room = max(min(prefetch // 2, MAX_BATCH_ENTRIES), 1)
        self._small_poll_at = inf
        self._failures = 0
        self._resume_at = 0.0
        self._closing: asyncio.Task[object] | None = None
        self.ended = asyncio.Event()
        self._task = supervise(self._keep_polling, f"acemq receives from {queue}")

    @property
    def state(self) -> SubscriptionState:
        if self._phase is SubscriptionPhase.ACTIVE:  # without room it makes no call of its own
            self._last_contact = self._server.answered_at
        return super().state

    async def close(self) -> None:
        await asyncio.wait([self.begin_closing(), self._task])

    # Calls of the transport

    def begin_closing(self) -> asyncio.Task[object]:
        """Open polls end by themselves, and then requeue their messages."""
        if self._closing is None:
            self._mark_closed()
            self.ended.set()
            self._closing = self._settler.requeue([lease for lease in self.held if not lease.is_released])
            self._on_close(self)
        return self._closing

    def connection_changed(self) -> None:
        """Deliveries keep their leases in an outage, as those do not depend on a connection."""
        if not self._server.is_connected:
            self._enter_phase(SubscriptionPhase.RECOVERING, self._error)
        elif self._error is None:
            self._recover()
        self.wake_up.set()

    # Polling

    async def _keep_polling(self) -> None:
        while not self._is_stopped:
            self.wake_up.clear()
            await self.wake_up.wait(self._start_polls())

    def _start_polls(self) -> float | None:
        """Return the seconds after which to look again, even if nothing happens."""
        now = self._server.time()
        if now < self._resume_at:
            return self._resume_at - now
        while self._server.is_connected and not self._is_paused and len(self._polls) < self._wanted_polls:
            room = min(self._prefetch - len(self.held) - sum(self._polls.values()), MAX_BATCH_ENTRIES)
            if room < self._worthwhile_room:
                if room <= 0 or self._polls:
                    break
                self._small_poll_at = min(self._small_poll_at, now + MAX_WAIT_FOR_ROOM_SECONDS)
                if now < self._small_poll_at:
                    return self._small_poll_at - now
            self._small_poll_at = inf
            poll = self._open_polls.start(self.queue, self._poll(room), self._wants_messages)
            self._polls[poll] = room
            poll.add_done_callback(self._poll_ended)
        return None

    def _poll_ended(self, poll: asyncio.Task[None]) -> None:
        del self._polls[poll]
        if not poll.cancelled() and (error := poll.exception()) is not None:
            self._pause_after(error)
        self.wake_up.set()

    def _wants_messages(self) -> bool:
        return not self._is_stopped and not self._is_paused

    async def _poll(self, most: int) -> None:
        if not self._wants_messages():
            return
        # After a failure, a short wait shows sooner that the queue works again.
        seconds = SHORTEST_POLL_SECONDS if self._failures else self._server.options.wait_seconds
        received = await self._receiver.receive(most, seconds)
        self._failures = 0
        if self._server.is_connected:
            self._recover()
        if len(received) == most:
            self._wanted_polls = min(self._wanted_polls + 1, MAX_POLLS)
        elif not received:
            self._wanted_polls = 1
        if received:
            self._pass_on(received)

    def _pass_on(self, received: dict[SqsLease, Delivery]) -> None:
        if self._wants_messages():
            self._deliver(received)
        else:
            self._settler.requeue(received)

    def _recover(self) -> None:
        if self._phase is SubscriptionPhase.RECOVERING:
            self._generation += 1
            self._enter_phase(SubscriptionPhase.ACTIVE)

    def _pause_after(self, error: BaseException) -> None:
        self._wanted_polls = 1
        if isinstance(error, ClosedError) or not self._server.is_connected:
            return  # the state of the transport explains an outage
        text = str(error)
        if isinstance(error, QueueMissing):
            text += "; consuming then continues"
            self._lose(list(self.held), LostBy.QUEUE)
        elif not isinstance(error, AcemqError):
            log.critical("receiving from %r has failed by a bug in acemq", self.queue, exc_info=error)
        elif text != self._error and not isinstance(error, Blocked | TimedOut):  # the reconnector logs those
            log.warning("receiving from %r has failed: %s; tried again", self.queue, error)
        pause = self._server.options.reconnect.pause(self._failures)
        self._failures += 1
        self._resume_at = self._server.time() + min(pause, MAX_FAILURE_PAUSE_SECONDS)
        self._enter_phase(SubscriptionPhase.RECOVERING, text)

    # Groups of a FIFO queue

    def _end_leases(self) -> None:
        now = self._clock.monotonic()
        for lease in list(self.held):
            if lease.until <= now and not lease.is_released:
                self._settler.requeue_successors(lease)
        super()._end_leases()

    def _give_up_successors(self, first: SqsLease) -> list[SqsLease]:
        now = self._clock.monotonic()
        later = dropwhile(lambda lease: lease is not first, self.held)
        next(later, None)
        successors = [lease for lease in later if lease.group == first.group and lease.is_live(now)]
        self._lose(successors, LostBy.QUEUE)
        return successors
