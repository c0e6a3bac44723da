"""The membership of this process in the group of a queue: it gets partitions, and commits their progress.

The member fetches nothing. So a release that waits for handlers, or a slow commit, holds up no other partition.
"""

import asyncio
import time
from collections import deque
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Protocol

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

from .admin import Commit, Partition, commits_in
from .clients import POLL_SECONDS, Clients, ClientThread, error_in, is_denied, log

_TRUSTED_SHARE = 0.9
"""The share of the session's timeout for which an accepted commit proves that no other process has the partitions."""
_LEAVE_SECONDS = 3.0
"""Longest wait for the end of a rebalance, during which the client does not leave its group."""
_READ_SECONDS = 1.0
"""Longest time for which a read of the commits holds up the member's own."""
_ADVICE = {
    "INCONSISTENT_GROUP_PROTOCOL": "Stop the consumers of other libraries in this group",
    "INVALID_SESSION_TIMEOUT": "Choose a session_timeout that the brokers allow",
    "OFFSET_METADATA_TOO_LARGE": "Set offset.metadata.max.bytes on the brokers to its default of 4096",
    "GROUP_MAX_SIZE_REACHED": "Run fewer processes",
}
"""Errors that waiting does not solve."""


class Assignment:
    """One partition, for as long as this process has it. If it leaves and returns, that is another assignment."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.is_over = False


type Commits = Mapping[Partition, tuple[Assignment, Commit]]
type _Read = asyncio.Future[dict[Partition, Commit] | None]


class GroupEvents(Protocol):
    """The member calls these methods on the event loop."""

    def assigned(self, assignments: list[Assignment], /) -> None: ...
    def revoked(self, assignments: list[Assignment], /) -> None:
        """The group waits until each of them is over. One that was lost is over already."""

    def update(self) -> None:
        """`trusted_until` or `problem` may have changed."""


class GroupMember(ClientThread[Consumer]):
    def __init__(self, clients: Clients, group: str, topic: str, events: GroupEvents) -> None:
        self.trusted_until = 0.0
        """After this `time.monotonic()`, as when the process was frozen, the group may have gone on without it."""
        self.problem: str | None = None
        self._group = group
        self._topic = topic
        self._events = events
        self._session = clients.options.session_timeout.total_seconds()
        self._assignments: dict[int, Assignment] = {}
        self._requests: deque[tuple[Commits, asyncio.Future[bool]]] = deque()
        self._reads: deque[tuple[Collection[Partition], _Read]] = deque()
        self._latest: dict[Partition, tuple[Assignment, Commit]] = {}
        self._unsent: set[Partition] = set()
        self._unanswered: set[asyncio.Future[bool]] = set()
        self._tried_at = 0.0
        self._is_subscribed = self._has_joined = False
        settings = {
            "group.id": group,
            "group.protocol": "classic",  # With the newer protocol, the brokers choose the timeout, which is 45 s.
            "partition.assignment.strategy": "cooperative-sticky",
            "enable.auto.commit": False,
            "session.timeout.ms": round(self._session * 1000),
            "heartbeat.interval.ms": round(min(self._session / 10, 1) * 1000),
            "topic.metadata.refresh.interval.ms": round(self._session * 1000),
        }
        super().__init__(clients, Consumer, f"is a member of {group}", settings)

    def commit(self, commits: Commits) -> asyncio.Future[bool]:
        """Return whether these and all earlier commits are stored. The member goes on trying those that are not."""
        answer: asyncio.Future[bool] = self._loop.create_future()
        if self.is_stopping:
            answer.set_result(False)
        else:
            self._unanswered.add(answer)
            self._requests.append((commits, answer))
            self._has_work.set()
        return answer

    async def read_commits(self, partitions: Collection[Partition]) -> dict[Partition, Commit] | None:
        """Return the group's commits, also those of other processes. `None`: the member gets no prompt answer."""
        answer: _Read = self._loop.create_future()
        self._reads.append((partitions, answer))
        self._has_work.set()
        with suppress(TimeoutError):
            async with asyncio.timeout(2 * _READ_SECONDS):
                return await answer
        return None

    @property
    def is_stuck(self) -> bool:
        """Whether a call has lasted for a whole session, and keeps new credentials, files or addresses from the client.

        The client repeats a commit without end while it cannot connect, and takes no other call meanwhile.
        """
        if time.monotonic() - self._tried_at <= self._session:
            return False
        is_behind = (self._credentials, self._generation) != (self._clients.credentials, self._clients.generation)
        return is_behind or (self._has_old_certificates() and self._clients.can_load_certificates())

    def abandon(self) -> None:
        """Give up all partitions without the thread, which ends if its call ever returns."""
        self.stop()
        self._lose_all()
        self._post(self._answer, list(self._unanswered), False)

    def rejoin(self) -> None:
        """Make the group divide the topic again. If it was missing last time, the client may never do so."""
        self._is_subscribed = False

    def _step(self) -> None:
        if not self._is_subscribed:
            if self._has_joined:
                self.client.unsubscribe()
            self.client.subscribe([self._topic], self._on_assign, self._on_revoke, self._on_lost)
            self._is_subscribed = True
        event = self.client.poll(0 if self._has_joined else POLL_SECONDS / 10)
        if event is not None and (error := event.error()) is not None:
            self._on_error(error)
        self._send_commits()
        if self._reads:
            self._read(*self._reads.popleft())
        elif self._has_joined:
            self._wait_for_work(POLL_SECONDS)

    def _start_anew(self) -> None:
        self._lose_all()
        self._is_subscribed = self._has_joined = False
        super()._start_anew()

    def _close(self) -> None:
        self._send_commits()
        if self.is_stopping:
            with suppress(KafkaException):
                self._leave_group()
        self.client.close()

    def _leave_group(self) -> None:
        """A client without partitions closes without telling its group, which then waits for the session's timeout."""
        self.client.unsubscribe()
        deadline = time.monotonic() + _LEAVE_SECONDS
        while self.client.memberid() and time.monotonic() < deadline:
            self.client.poll(POLL_SECONDS / 10)

    def _on_error(self, error: KafkaError, topic: str | None = None) -> None:
        topic = topic or self._topic
        if is_denied(error):
            subject = f"group {self._group!r}" if error.name().startswith("GROUP") else f"topic {topic!r}"
            self.problem = f"Kafka denies this user the right to read {subject}; ask for it"
        elif error.name() in _ADVICE:
            self.problem = f"group {self._group!r} refuses this process: {error.str()}. {_ADVICE[error.name()]}"
        else:
            log.debug("group %r: %s", self._group, error.str())
            return
        self._post(self._events.update)

    # Rebalances

    def _on_assign(self, client: Consumer, partitions: list[TopicPartition]) -> None:
        client.incremental_assign([])  # Without this call, the client would fetch them.
        if self.is_stopping:
            return
        added = {each.partition: Assignment(each.partition) for each in partitions}
        self._assignments |= added
        self._has_joined = True
        self.problem = None
        self._post(self._events.assigned, list(added.values()))

    def _on_revoke(self, client: Consumer, partitions: list[TopicPartition]) -> None:
        leaving = [self._assignments.pop(each.partition) for each in partitions if each.partition in self._assignments]
        self._post(self._events.revoked, leaving)
        while not self.is_stopping and not all(each.is_over for each in leaving):
            self._wait_for_work(POLL_SECONDS / 10)
            self._send_commits()
        client.incremental_unassign([])

    def _on_lost(self, client: Consumer, partitions: list[TopicPartition]) -> None:
        self._lose_all()
        client.incremental_unassign([])

    def _lose_all(self) -> None:
        self.trusted_until = 0.0
        lost = list(self._assignments.values())
        self._assignments.clear()
        for assignment in lost:
            assignment.is_over = True
        self._post(self._events.revoked, lost)

    # Commits

    def _send_commits(self) -> None:
        answers: list[asyncio.Future[bool]] = []
        while self._requests:
            commits, answer = self._requests.popleft()
            current = {partition: each for partition, each in commits.items() if not each[0].is_over}
            self._latest |= current
            self._unsent |= current.keys()
            answers.append(answer)
        # An idle member repeats a commit now and then, because the client does not report its heartbeats.
        pause = POLL_SECONDS if self._unsent else self._session / 5
        if answers or time.monotonic() - self._tried_at >= pause:
            self._latest = {partition: each for partition, each in self._latest.items() if not each[0].is_over}
            self._unsent &= self._latest.keys()
            self._tried_at = time.monotonic()
            if self._latest:
                self._commit(list(self._unsent) or [next(iter(self._latest))])
            self._post(self._answer, answers, not self._unsent)

    def _commit(self, partitions: list[Partition]) -> None:
        commits = {partition: self._latest[partition][1] for partition in partitions}
        offsets = [TopicPartition(*partition, each.offset, each.note) for partition, each in commits.items()]
        errors: Mapping[Partition, KafkaError | None]
        try:
            answers = self.client.commit(offsets=offsets, asynchronous=False)
            errors = {(each.topic, each.partition): each.error for each in answers}
        except KafkaException as raised:
            errors = dict.fromkeys(partitions, error_in(raised))
        if not any(errors.values()):
            self.problem = None
        for partition, error in errors.items():
            if error is None:
                self._unsent.discard(partition)
                self.trusted_until = self._tried_at + _TRUSTED_SHARE * self._session
            elif error.name() == "UNKNOWN_TOPIC_OR_PART":
                self._unsent.discard(partition)
                del self._latest[partition]
            else:
                self._on_error(error, partition[0])

    def _read(self, partitions: Collection[Partition], answer: _Read) -> None:
        if answer.done():
            return
        commits = None
        with suppress(KafkaException):
            found = self.client.committed([TopicPartition(*each) for each in partitions], timeout=_READ_SECONDS)
            if all(each.error is None for each in found):
                commits = commits_in(found)
        self._post(lambda: None if answer.done() else answer.set_result(commits))

    def _answer(self, answers: list[asyncio.Future[bool]], is_stored: bool) -> None:
        self._events.update()
        self._unanswered.difference_update(answers)
        for answer in answers:
            if not answer.done():
                answer.set_result(is_stored)
