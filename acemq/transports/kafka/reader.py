"""Reads one queue for all subscriptions and pulls of a connection.

The group divides only the partitions of the queue's own topic. The owner of partition 6 also reads partition 6 of the
retry topics and of the bound exchanges. So a retry stays with its key, and no process gets only idle partitions.

Dead letters are read by one process at a time: their group divides the single partition of the topology's topic. A
private queue has no group.
"""

import asyncio
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Collection, Container, Iterable
from contextlib import suppress
from math import inf
from typing import Protocol

import msgspec
from confluent_kafka import Message

from acemq._util.aio import TaskSet, end_task, supervise
from acemq.core.transport import Delivery, LostBy
from acemq.errors import AcemqError
from acemq.transports.base.events import Condition, TimedEvent
from acemq.transports.base.subscription import LeaseHolder

from .admin import Admin, Partition
from .clients import Clients, log
from .cluster import Cluster
from .entries import QueueEntry
from .feed import Feed, FeedProgress, RecordReceipt
from .fetcher import Fetchers
from .intake import Intake
from .losses import Losses
from .member import Assignment, GroupMember
from .positions import Positions, QueueInput
from .registry import Registry
from .risks import RetentionWatch
from .tables import Tables

COMMIT_SECONDS = 0.1
"""Time for which acknowledgements are gathered. A crash repeats the messages of that time."""
HANDOVER_SECONDS = 30.0
"""Time for which a partition that must move waits for its running handlers. They are then cancelled."""
NOTE_SECONDS = 3_600.0
"""Time between two notes of the position in the topology."""
_RETRY_SECONDS = 0.5
_LAST_COMMIT_SECONDS = 5.0
_STUCK_SECONDS = 6.0
"""Time in which a member that is stuck may still recover by itself."""

_PAUSE_SECONDS = 5.0
_NAMED_PARTITIONS = 3


class ReaderParts(msgspec.Struct, frozen=True, kw_only=True):
    """The parts of the transport that all its readers use."""

    clients: Clients
    cluster: Cluster
    admin: Admin
    tables: Tables
    registry: Registry
    positions: Positions
    fetchers: Fetchers
    losses: Losses
    unmatched: Counter[str]


class ReaderSubscription(Protocol):
    """A subscription, as its reader sees it."""

    wake_up: TimedEvent

    def update(self) -> None: ...

    def work_in(self, feeds: Collection[Feed]) -> list[Delivery]: ...

    def take_back(self, feeds: Collection[Feed], by: LostBy, *, but: Container[Delivery] = ()) -> None: ...

    def detach(self) -> None: ...


class QueueReader:
    def __init__(self, parts: ReaderParts, entry: QueueEntry) -> None:
        self.entry = entry
        self.feeds: dict[Partition, Feed] = {}
        self.subscriptions: defaultdict[str, list[ReaderSubscription]] = defaultdict(list)
        self.changed = Condition()
        """Notified when a pull has a reason to look again."""
        self.is_settled = False
        """The group has answered, and each partition that it has given to this process has its feeds."""
        self.is_closed = False
        self._parts = parts
        self._loop = asyncio.get_running_loop()
        self._sources = parts.registry.sources_of(entry)
        self._assignments: dict[int, Assignment] = {}
        self._has_joined = False
        self._turns: defaultdict[str, deque[Feed]] = defaultdict(deque)
        """The feeds that deliver to each queue, in the order of their next turns."""
        self._uncommitted: set[Feed] = set()
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._restarts: dict[tuple[str, int], FeedProgress] = {}
        """A partition that ends before its committed offset begins anew here. The key is its topic id and number."""
        self._failure: str | None = None
        self._is_outdated = TimedEvent()
        self._intake = Intake(entry, parts.registry, parts.tables, parts.unmatched, self.advance)
        self.leaders = LeaderWatch(entry.name, parts.admin, self.feeds.keys)
        self.member: GroupMember | None = None
        if entry.kind == "private":
            self.assigned([Assignment(0)])
        else:
            self.member = self._join()
        self._handovers = TaskSet()
        self._tasks = [
            supervise(self._keep_feeds, f"acemq follows the partitions of {entry.name}"),
            supervise(self._keep_member, f"acemq stays in the group of {entry.name}"),
            supervise(self._intake.run, f"acemq chooses the records of {entry.name}"),
            supervise(self.leaders.run, f"acemq watches the leaders of {entry.name}"),
            supervise(self._keep_position, f"acemq notes the position of {entry.name}"),
        ]
        parts.registry.listeners.add(self._follow_registry)

    # State

    def serves(self, queue: str) -> bool:
        return bool(self._turns[queue])

    def problem_of(self, queue: str) -> str | None:
        """Return why the messages of a queue do not arrive as they should."""
        cluster = self._parts.cluster
        if not cluster.is_connected:
            return cluster.last_error or "no connection"
        if problem := self._failure or (self.member.problem if self.member else None):
            return problem
        if self.serves(queue) and self._trusted_seconds <= 0:
            return f"group {self.entry.group!r} has not confirmed in time that this process still has its partitions"
        return next((feed.problem for feed in self._turns[queue] if feed.problem), None)

    @property
    def _trusted_seconds(self) -> float:
        return inf if self.member is None else self.member.trusted_until - time.monotonic()

    def update(self) -> None:
        """Let the subscriptions report their state, now and when the trust in the assignments ends."""
        self._update_in("trust", self._trusted_seconds)
        self.changed.notify_all()
        for subscription in self.all_subscriptions():
            subscription.update()

    def _update_in(self, purpose: str, seconds: float) -> None:
        if purpose in self._timers:
            self._timers.pop(purpose).cancel()
        if 0 < seconds < inf and not self.is_closed:
            self._timers[purpose] = self._loop.call_later(seconds, self.update)

    def all_subscriptions(self) -> list[ReaderSubscription]:
        return [each for subscriptions in self.subscriptions.values() for each in subscriptions]

    # Delivering

    async def take(self, queue: str, most: int, holder: LeaseHolder) -> list[RecordReceipt]:
        """Return waiting records, from the feeds in turn. It waits only if their counts must be committed first."""
        turns = self._turns[queue]
        feeds = [feed for feed in turns if feed.has_records and not feed.is_committing]
        if not feeds or self._trusted_seconds <= 0:
            return []
        taken: list[RecordReceipt] = []
        for feed in feeds:
            if some := feed.take(most - len(taken), holder):
                taken += some
                turns.remove(feed)
                turns.append(feed)
                self.commit_soon(feed)
            if len(taken) == most:
                break
        else:
            self._update_in(f"due {queue}", max(min(feed.seconds_until_due for feed in feeds), 0.001))
        if self.entry.kind == "work" and any(each.may_repeat for each in taken):
            return await self._commit_in_advance(taken)
        return taken

    async def _commit_in_advance(self, taken: list[RecordReceipt]) -> list[RecordReceipt]:
        feeds = {each.feed for each in taken}
        is_stored = False
        for feed in feeds:
            feed.is_committing = True
        try:
            is_stored = await self.commit()
            if not is_stored:
                await asyncio.sleep(_RETRY_SECONDS)
        finally:
            for feed in feeds:
                feed.is_committing = False
                self._wake(feed.queue)
            self.put_back([each for each in taken if not is_stored or each.feed.is_leaving], is_counted=False)
        return [each for each in taken if not each.is_released]

    def put_back(self, receipts: Iterable[RecordReceipt], *, is_counted: bool) -> None:
        for receipt in list(receipts):
            if not receipt.is_released:
                receipt.feed.put_back(receipt, is_counted=is_counted)

    def advance(self, feed: Feed) -> None:
        """Note that a feed has more records, or has passed over some."""
        self.commit_soon(feed)
        self._wake(feed.queue)

    def _wake(self, queue: str) -> None:
        self.changed.notify_all()
        for subscription in self.subscriptions[queue]:
            subscription.wake_up.set()

    # Committing

    def commit_soon(self, feed: Feed) -> None:
        if self.member is not None:
            if not self._uncommitted and not self.is_closed:
                self._timers["commit"] = self._loop.call_later(COMMIT_SECONDS, self.commit)
            self._uncommitted.add(feed)

    def commit(self, feeds: Iterable[Feed] = ()) -> asyncio.Future[bool]:
        """Commit these feeds, and all that have changed. The result says whether the group has stored that."""
        if "commit" in self._timers:
            self._timers.pop("commit").cancel()
        current = [feed for feed in (*feeds, *self._uncommitted) if self.feeds.get(feed.partition) is feed]
        self._uncommitted.clear()
        if self.member is None:
            done: asyncio.Future[bool] = self._loop.create_future()
            done.set_result(True)
            return done
        return self.member.commit({feed.partition: (feed.assignment, feed.to_commit()) for feed in current})

    async def _keep_position(self) -> None:
        while True:
            await asyncio.sleep(NOTE_SECONDS)
            # Kafka also forgets old offsets of a running group, in the topics that it does not divide.
            await self.commit(self.feeds.values())
            await self._note_position(list(self.feeds.values()))

    async def _note_position(self, feeds: Collection[Feed]) -> None:
        if feeds and self.entry.kind == "work" and self.entry.name in self._parts.registry.queues:
            try:
                await self._parts.positions.note_handled(self.entry, feeds)
            except AcemqError as error:
                log.warning("the position of %r is only in its group: %s", self.entry.name, error)

    # Events of the feeds

    def fetched(self, feed: Feed, messages: list[Message], position: int, /) -> None:
        if not feed.is_leaving:
            self._intake.add(feed, messages, position)

    def jumped(self, feed: Feed, missing: int, earliest: int, /) -> None:
        if feed.is_leaving:
            return
        where = f"partition {feed.number} of topic {feed.topic.name!r}"
        if earliest < missing:
            self._parts.losses.report_error(
                f"{where} has no offset {missing}, so {feed.queue!r} reads it again from {earliest}"
            )
            self._restarts[feed.topic.id, feed.number] = FeedProgress(earliest)
            self._drop([feed], LostBy.QUEUE)
            self._outdate()
            return
        if self.entry.kind == "work":
            text = f"offsets {missing} to {earliest - 1} of {where} were deleted before {feed.queue!r} had read them"
            self._parts.losses.report_lost(feed.queue, earliest - missing, f"{text}; raise the retention")
            if feed.origin.ordered_queue is not None:
                doubt = "; a single offset may be only the marker of a transaction" if earliest - missing == 1 else ""
                feed.add_gap(missing, earliest, text + doubt)
        self.fetched(feed, [], earliest)

    def suspect_leaders(self) -> None:
        self.leaders.suspected.set()

    # Partitions that come

    def _join(self) -> GroupMember:
        divided = self._parts.registry.topic if self.entry.kind == "letters" else self.entry.topic
        return GroupMember(self._parts.clients, self.entry.group, divided, self)

    async def _keep_member(self) -> None:
        while (member := self.member) is not None:
            was_stuck = member.is_stuck
            await asyncio.sleep(_STUCK_SECONDS)
            if was_stuck and member.is_stuck:
                log.warning("%r joins its group with a new client, as the old one cannot connect", self.entry.name)
                member.abandon()
                self.member = self._join()

    def assigned(self, assignments: list[Assignment], /) -> None:
        self._assignments |= {each.number: each for each in assignments}
        self._has_joined = True
        self._outdate()

    def _outdate(self) -> None:
        self.is_settled = False
        self._is_outdated.set()

    def _follow_registry(self) -> None:
        registry = self._parts.registry
        sources = registry.sources_of(self.entry) if self.entry.name in registry.queues else []
        if sources != self._sources:
            self._sources = sources
            self._outdate()
        for feed in self.feeds.values():
            if feed.drop_before(registry.mark(self.entry.name, "purged", feed.topic, feed.number)):
                self.advance(feed)

    async def _keep_feeds(self) -> None:
        """Follow the assignments and the bindings. Now and then, look for topics that have grown or are new."""
        usual = self._parts.clients.options.session_timeout.total_seconds()
        retention = RetentionWatch(self._parts.admin)
        missing: str | None = None
        while True:
            is_routine = not await self._is_outdated.wait(usual if self._failure is None else _RETRY_SECONDS)
            self._is_outdated.clear()
            try:
                was_missing = missing is not None
                self._failure = missing = await self._renew_feeds()
                if was_missing and missing is None and self.member is not None and not self._assignments:
                    self.member.rejoin()
            except AcemqError as error:
                self._failure = str(error)
            self.is_settled = self._has_joined and not self._is_outdated.is_set
            self.update()
            if is_routine:
                with suppress(AcemqError):
                    await retention.check(list(self.feeds.values()))

    async def _renew_feeds(self) -> str | None:
        """Return what is missing."""
        if self.entry.name not in self._parts.registry.queues:
            self._drop(list(self.feeds.values()), LostBy.QUEUE)
            return f"there is no queue {self.entry.name!r} any more"
        inputs = await self._parts.positions.inputs_of(self.entry)
        ids = {each.topic.name: each.topic.id for each in inputs}
        self._drop([feed for feed in self.feeds.values() if ids.get(feed.topic.name) != feed.topic.id], LostBy.QUEUE)
        added = {each: owner for each in inputs if each.partition not in self.feeds and (owner := self._owner_of(each))}
        if added:
            await self._add_feeds(added)
        missing = [each.topic for each in self._sources if each.topic not in ids]
        return f"there is no topic {missing[0]!r}, which {self.entry.name!r} reads" if missing else None

    def _owner_of(self, input: QueueInput) -> Assignment | None:
        entry = self.entry
        if entry.kind != "work":
            return self._assignments.get(0)
        is_paired = entry.is_split or input.topic.name == entry.topic
        return self._assignments.get(input.number if is_paired else input.number % entry.partitions)

    async def _add_feeds(self, owners: dict[QueueInput, Assignment]) -> None:
        entry = self.entry
        stored = await self._parts.positions.resume(entry, owners, self._parts.losses.report_error)
        for each in owners:
            stored[each] = self._restarts.pop((each.topic.id, each.number), stored[each])
        feeds = [
            Feed(entry, *each, progress=stored[each], assignment=owner, reader=self)
            for each, owner in owners.items()
            if self._owner_of(each) is owner
        ]
        self._parts.fetchers.add(feeds)
        for feed in feeds:
            self.feeds[feed.partition] = feed
            if entry.is_split and entry.kind == "work" and feed.number >= entry.partitions:
                _warn_of_added_partition(entry, feed)
        # Only with this commit can a successor tell that this process has crashed.
        while not await self.commit(feeds):
            await asyncio.sleep(COMMIT_SECONDS)
        for feed in feeds:
            if not feed.is_leaving:
                self._turns[feed.queue].append(feed)

    # Partitions that go

    def revoked(self, assignments: list[Assignment], /) -> None:
        if self.is_closed:
            return
        for assignment in assignments:
            del self._assignments[assignment.number]
        feeds = [feed for feed in self.feeds.values() if feed.assignment in assignments]
        if all(each.is_over for each in assignments):
            self._drop(feeds, LostBy.LEASE)
        else:
            self._stop(feeds)
            self._handovers.start(self._hand_over(assignments, feeds), f"acemq hands over a part of {self.entry.name}")
        self.update()

    async def _hand_over(self, assignments: list[Assignment], feeds: list[Feed]) -> None:
        """Let the running handlers end, start no other, and commit."""
        try:
            deadline = time.monotonic() + HANDOVER_SECONDS
            while self._take_back_waiting(feeds):
                if time.monotonic() > deadline:
                    log.warning("handlers of %r are cancelled, because their partition must move", self.entry.name)
                    break
                await asyncio.sleep(0.01)
            for subscription in self.all_subscriptions():
                subscription.take_back(feeds, LostBy.LEASE)
            await self._commit_release(feeds, is_counted=False)
        finally:
            self._drop(feeds, LostBy.LEASE)
            for assignment in assignments:
                assignment.is_over = True

    def _take_back_waiting(self, feeds: list[Feed]) -> bool:
        """Take back the deliveries that no handler has at the moment. Return whether any handler still runs."""
        subscriptions = self.all_subscriptions()
        running = {each for subscription in subscriptions for each in subscription.work_in(feeds)}
        for subscription in subscriptions:
            subscription.take_back(feeds, LostBy.CHANNEL, but=running)
        return bool(running)

    async def _commit_release(self, feeds: Collection[Feed], *, is_counted: bool) -> None:
        self.put_back((each for feed in feeds for each in feed.unsettled), is_counted=is_counted)
        with suppress(TimeoutError):
            async with asyncio.timeout(_LAST_COMMIT_SECONDS):
                while feeds and not await self.commit(feeds):
                    await asyncio.sleep(COMMIT_SECONDS)

    def _stop(self, feeds: Collection[Feed]) -> None:
        self._parts.fetchers.remove(feeds)
        for feed in feeds:
            feed.is_leaving = True
            with suppress(ValueError):
                self._turns[feed.queue].remove(feed)

    def _drop(self, feeds: Collection[Feed], by: LostBy) -> None:
        self._stop(feeds)
        for subscription in self.all_subscriptions() if feeds else ():
            subscription.take_back(feeds, by)
        self.put_back((each for feed in feeds for each in feed.unsettled), is_counted=True)
        for feed in feeds:
            if self.feeds.get(feed.partition) is feed:
                del self.feeds[feed.partition]

    async def close(self) -> None:
        """Commit, and leave the group. Deliveries that are still unsettled count."""
        self.is_closed = True
        self._parts.registry.listeners.discard(self._follow_registry)
        self.changed.notify_all()
        for timer in self._timers.values():
            timer.cancel()
        for task in self._tasks:
            task.cancel()
        feeds = list(self.feeds.values())
        self._stop(feeds)
        try:
            await self._commit_release(feeds, is_counted=True)
        finally:
            if self.member is not None:
                self.member.stop()
            for task in (*self._tasks, *self._handovers):
                await end_task(task)
        if self.member is not None and self._parts.cluster.is_connected:
            with suppress(TimeoutError):
                async with asyncio.timeout(_LAST_COMMIT_SECONDS):
                    await self._note_position(feeds)
                    await self.member.ended.wait()


def _warn_of_added_partition(entry: QueueEntry, feed: Feed) -> None:
    if entry.is_read_only:
        effect = f"So keys of ordered queue {entry.name!r} have moved, and their waiting messages may be overtaken"
    else:
        effect = "acemq's senders keep the number of partitions that they declare, but other producers move their keys"
    log.warning("topic %r has got partition %d, which %r serves. %s", feed.topic.name, feed.number, feed.queue, effect)


class LeaderWatch:
    """Names the partitions whose leader does not answer while other nodes do. The client only goes on trying.

    It asks the cluster only after the client has reported an error, and until each leader answers again.
    """

    def __init__(self, queue: str, admin: Admin, partitions: Callable[[], Collection[Partition]]) -> None:
        self.problem: str | None = None
        self.suspected = TimedEvent()
        self._queue = queue
        self._admin = admin
        self._partitions = partitions

    async def run(self) -> None:
        earlier: dict[str | None, list[Partition]] = {}
        while earlier or await self.suspected.wait():
            await asyncio.sleep(_PAUSE_SECONDS)
            self.suspected.clear()
            with suppress(AcemqError):  # If no node answers, the connection says so.
                silent = await self._find_silent()
                # Only a second look counts, because the cluster replaces a dead leader by itself.
                self._report({node: silent[node] for node in silent if node in earlier})
                earlier = silent

    async def _find_silent(self) -> dict[str | None, list[Partition]]:
        """Return the partitions by their leader. `None`: they have none."""
        led = defaultdict[str | None, list[Partition]](list)
        for partition, node in sorted((await self._admin.leaders_of(self._partitions())).items()):
            led[node].append(partition)
        answers = await asyncio.gather(*(self._admin.is_answered(partitions[0]) for partitions in led.values()))
        return {node: led[node] for node, is_answered in zip(led, answers, strict=True) if not is_answered}

    def _report(self, silent: dict[str | None, list[Partition]]) -> None:
        problem = "; ".join(self._describe(node, silent[node]) for node in silent) or None
        if problem is not None and problem != self.problem:
            log.warning("%s", problem)
        self.problem = problem

    def _describe(self, node: str | None, partitions: list[Partition]) -> str:
        named = ", ".join(f"partition {number} of topic {topic!r}" for topic, number in partitions[:_NAMED_PARTITIONS])
        more = len(partitions) - _NAMED_PARTITIONS
        cause = "there is no leader" if node is None else f"the leader {node} does not answer"
        return f"{self._queue!r} cannot read {named}{f' and {more} more' if more > 0 else ''}, because {cause}"
