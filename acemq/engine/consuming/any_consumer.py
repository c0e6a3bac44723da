"""The members that every consumer has for its user, for health checks and for the shutdown of its connection."""

from abc import abstractmethod
from collections.abc import Awaitable, Callable, Iterable
from datetime import timedelta
from typing import Self

from acemq._util.aio import Closable
from acemq.core.clock import Duration
from acemq.core.transport import Delivery, Depth, SubscriptionPhase, SubscriptionState
from acemq.engine.consuming.receiving.subscriber import ConsumerState, Subscriber
from acemq.engine.consuming.settling.settler import Settler
from acemq.engine.consuming.shutdown import DrainResult, ShutdownOnce, Stage
from acemq.engine.consuming.watching.lag import LagMeter
from acemq.engine.telemetry.gauges import HeldReading


class AnyConsumer(Closable):
    """A running subscription: a `Consumer`, whose handler gets the messages, or a message stream, which is iterated."""

    halts = False
    """Whether it can halt until an operator decides about a failed message."""
    is_internal = False
    """Whether its handler is one of the library."""
    takes_max_deliveries = True
    is_reader = False
    """Whether it reads a stream, whose depth says nothing about the work that is left."""
    stage = Stage.CONSUMERS

    def __init__(
        self, subscriber: Subscriber, settler: Settler, stop: ShutdownOnce, drain_timeout: Callable[[], timedelta]
    ) -> None:
        """`drain_timeout`: returns the default time limit of `close`."""
        self.queue = subscriber.queue
        self.name = subscriber.name
        self.settler = settler
        self._env = settler.env
        self.counters = settler.recorder.counters
        self.lag = LagMeter(self._env.clock)
        self._subscriber = subscriber
        self._stop = stop
        self._drain_timeout = drain_timeout

    @property
    def queues(self) -> tuple[str, ...]:
        """Names of the queues that it consumes. A queue with priority lanes has three."""
        return self._subscriber.queues

    @property
    def state(self) -> ConsumerState:
        return self._subscriber.state

    @property
    def last_error(self) -> str | None:
        """Reason why there is no subscription, as last reported."""
        return self._subscriber.last_error

    @property
    def fetched_at(self) -> float:
        """When deliveries last arrived, by the connection's clock."""
        return self._subscriber.fetched_at

    @property
    def subscription(self) -> SubscriptionState | None:
        """State of the subscription at the broker. `None`: the consumer has not started."""
        subscription = self._subscriber.subscription
        return None if subscription is None else subscription.state

    @property
    def halted(self) -> str | None:
        """Reason why it is halted. `None`: it is not."""
        return None

    @property
    def held_reading(self) -> HeldReading | None:
        """The numbers of its held keys. `None`: it consumes no partition."""
        return None

    @property
    def held_problem(self) -> str | None:
        """Why messages wait in the table of held keys. That may last for days, so it hides no other problem."""
        return None

    @property
    def degraded_by(self) -> str | None:
        """A problem of its own kind of consumer, with which it still runs. `None`: it has none."""
        return None

    @property
    @abstractmethod
    def in_flight(self) -> int: ...

    @property
    @abstractmethod
    def held(self) -> int: ...

    def sample(self) -> list[str]:
        """Update the history and the lag, once a second. Return the queues for which the lag needs `count_ready`."""
        subscriber = self._subscriber
        subscription = self.subscription
        runs = self.settler.recorder.history.sample()
        arrived = subscriber.newest
        subscriber.newest = {}
        # A slow fetch can leave a consumer without work for a second, so only a count ends a backlog.
        is_busy = arrived or self.in_flight or self.held or self.halted is not None or self.lag.backlog
        if subscription is None or subscription.phase is SubscriptionPhase.WAITING:
            self.lag.note_standby()
        elif self.state is ConsumerState.RUNNING and not is_busy:
            self.lag.note_idle()
        else:
            newest = {queue: arrived.get(queue) for queue in self.queues}
            return self.lag.sample(newest, subscriber.buffer.ready, self._without_time_limit(), runs)
        return []

    def _without_time_limit(self) -> Iterable[Delivery]:
        """Return the deliveries whose handlers run, and might never end."""
        return ()

    async def count_ready(self, queue: str, depth_of: Callable[[str], Awaitable[Depth | None]]) -> int:
        """Return the number of messages that wait for it in one of its queues."""
        depth = await depth_of(queue)
        return 0 if depth is None else depth.ready

    @abstractmethod
    async def start(self) -> Self: ...

    @abstractmethod
    async def close(self, timeout: Duration | None = None) -> DrainResult: ...

    def within(self, budget: timedelta) -> None:
        """Shorten the time limit of a stop to `budget`, also of one that is under way."""
        self._stop.within(budget)


def subscriber_of(consumer: AnyConsumer) -> Subscriber:
    """Return the part of a consumer that its connection prepares before the start. Programs do not need it."""
    return consumer._subscriber  # pyright: ignore[reportPrivateUsage]
