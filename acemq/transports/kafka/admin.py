"""Questions and orders to the cluster, about topics, offsets and groups. Each is repeated while a leader moves."""

import asyncio
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import Future
from typing import Any

import msgspec
from confluent_kafka import (
    OFFSET_INVALID,
    IsolationLevel,
    KafkaError,
    KafkaException,
    TopicCollection,
    TopicPartition,
)
from confluent_kafka import admin as kafka_admin
from confluent_kafka.cimpl import NewPartitions, NewTopic

from acemq._util.aio import Pauses, mark_as_read
from acemq.core.transport import AccessDenied, TimedOut
from acemq.errors import TopologyError

from .clients import error_in, is_denied
from .cluster import Cluster
from .commits import CommitReader
from .options import node_name

_requests: Any = kafka_admin
"""The module does not tell type checkers that it exports the classes of its requests."""

CALL_SECONDS = 20.0
"""Time limit of a call with its repetitions. It outlasts the election after a node has died."""
_REQUEST_SECONDS = 4.0
_CHANGE_SECONDS = 15.0
_COORDINATOR_SECONDS = 3600.0
"""The client's own limit for a request to the coordinator of a group, and the longest that it accepts.

If the client reaches the coordinator after this limit, it aborts the process (librdkafka 4605). So `_ask` gives up
first, and replaces the client.
"""
_FINAL_ERRORS = ("INVALID_", "TOPIC_EXCEPTION", "POLICY_VIOLATION", "TOPIC_DELETION_DISABLED", "_INVALID_ARG")
_WRONG_NODE = ("NOT_COORDINATOR", "NOT_LEADER_FOR_PARTITION", "FENCED_LEADER_EPOCH", "_TIMED_OUT", "REQUEST_TIMED_OUT")
"""After these errors, the client may go on asking a node that is dead, or no longer in charge."""
_NO_TOPIC = ("UNKNOWN_TOPIC_OR_PART", "UNKNOWN_TOPIC_ID", "TOPIC_EXCEPTION")

type Partition = tuple[str, int]
"""A topic, and the number of one of its partitions."""
type Request = Callable[[Any, float], Mapping[Any, Future[Any]]]
"""Calls a method of the admin client with a time limit. It returns a future for each subject."""


class Topic(msgspec.Struct, frozen=True):
    name: str
    id: str
    """A topic that is made anew has another id."""
    count: int
    replicas: int
    cluster_id: str

    @property
    def partitions(self) -> list[Partition]:
        return [(self.name, number) for number in range(self.count)]


class WantedTopic(msgspec.Struct, frozen=True):
    name: str
    count: int
    settings: Mapping[str, str]


class Commit(msgspec.Struct, frozen=True):
    offset: int
    note: str


def commits_in(found: list[TopicPartition]) -> dict[Partition, Commit]:
    return {
        (each.topic, each.partition): Commit(each.offset, each.metadata or "") for each in found if each.offset >= 0
    }


class Admin:
    def __init__(self, cluster: Cluster, commits: CommitReader) -> None:
        self._cluster = cluster
        self._commits = commits

    # Topics

    async def topics(self, names: Collection[str], *, only_allowed: bool = False) -> dict[str, Topic]:
        """Return those of the topics that exist. `only_allowed`: leave out those that the user may not see."""
        found = await self._describe(names, (*_NO_TOPIC, "TOPIC_AUTHORIZATION_FAILED") if only_allowed else _NO_TOPIC)
        return {
            name: Topic(
                name, str(each.topic_id), len(each.partitions), len(each.partitions[0].replicas), self._cluster.id
            )
            for name, each in found.items()
        }

    async def _describe(self, names: Collection[str], ignored: Collection[str]) -> dict[str, Any]:
        if not names:
            return {}
        asked = TopicCollection(list(set(names)))
        return await self._ask(
            "describe topic", lambda admin, limit: admin.describe_topics(asked, request_timeout=limit), ignored
        )

    async def create(self, topics: Collection[WantedTopic], *, only_check: bool = False) -> None:
        """Create topics with the cluster's replication, and return when their leaders answer."""
        if not topics:
            return
        new = [NewTopic(each.name, each.count, config=dict(each.settings)) for each in topics]
        await self._ask(
            "create topic",
            lambda admin, limit: admin.create_topics(new, validate_only=only_check, request_timeout=limit),
            ("TOPIC_ALREADY_EXISTS",),
            seconds=_CHANGE_SECONDS,
        )
        if not only_check:
            await self._wait_for(topics)

    async def grow(self, topic: WantedTopic, *, only_check: bool = False) -> None:
        more = [NewPartitions(topic.name, topic.count)]
        await self._ask(
            "alter topic",
            lambda admin, limit: admin.create_partitions(more, validate_only=only_check, request_timeout=limit),
            ("INVALID_PARTITIONS",),  # Another process has added them.
            seconds=_CHANGE_SECONDS,
        )
        if not only_check:
            await self._wait_for([topic])

    async def delete(self, names: list[str]) -> None:
        if names:
            await self._ask(
                "delete topic",
                lambda admin, limit: admin.delete_topics(names, request_timeout=limit),
                _NO_TOPIC,
                seconds=_CHANGE_SECONDS,
            )
            await self._wait_until(names, lambda found: not found)

    async def settings_of(self, names: Collection[str]) -> dict[str, dict[str, str]]:
        """Return the settings of those topics whose settings the user may read."""
        if not names:
            return {}
        asked = [_requests.ConfigResource("topic", name) for name in names]
        found = await self._ask(
            "read the settings of",
            lambda admin, limit: admin.describe_configs(asked, request_timeout=limit),
            (*_NO_TOPIC, "TOPIC_AUTHORIZATION_FAILED"),
        )
        return {topic.name: {name: each.value for name, each in found[topic].items()} for topic in found}

    async def _wait_for(self, topics: Collection[WantedTopic]) -> None:
        def are_whole(found: Mapping[str, Topic]) -> bool:
            return all(each.name in found and found[each.name].count >= each.count for each in topics)

        await self._wait_until([each.name for each in topics], are_whole)
        await self.ends([(each.name, number) for each in topics for number in range(each.count)])

    async def _wait_until(self, names: list[str], is_done: Callable[[Mapping[str, Topic]], bool]) -> None:
        """The controller confirms a change before the brokers know of it."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + CALL_SECONDS
        while not is_done(await self.topics(names)):
            if loop.time() > deadline:
                raise TimedOut(f"the brokers do not show the change of {', '.join(names)} after {CALL_SECONDS:g} s")
            await asyncio.sleep(0.02)

    # Leaders

    async def leaders_of(self, partitions: Collection[Partition]) -> dict[Partition, str | None]:
        """Return the address of each leader. `None`: the partition has none."""
        found = await self._describe({topic for topic, _ in partitions}, _NO_TOPIC)
        leaders = {(name, each.id): each.leader for name, topic in found.items() for each in topic.partitions}
        return {
            partition: None if node is None else node_name(node.host, node.port)
            for partition, node in leaders.items()
            if partition in partitions
        }

    async def is_answered(self, partition: Partition) -> bool:
        """Ask the leader of a partition once."""
        asked = {TopicPartition(*partition): _requests.OffsetSpec.latest()}
        admin: Any = self._cluster.admin
        answers, _ = await _outcomes(admin.list_offsets(asked, request_timeout=_REQUEST_SECONDS), _REQUEST_SECONDS)
        return bool(answers)

    # Offsets

    async def beginnings(self, partitions: Collection[Partition]) -> dict[Partition, int]:
        return await self._offsets(partitions, _requests.OffsetSpec.earliest())

    async def ends(self, partitions: Collection[Partition]) -> dict[Partition, int]:
        """Return the offset behind the last record that can be read. An open transaction holds it back."""
        return await self._offsets(partitions, _requests.OffsetSpec.latest())

    async def high_watermarks(self, partitions: Collection[Partition]) -> dict[Partition, int]:
        """Return the offset behind the last stored record, also behind an open transaction."""
        return await self._offsets(partitions, _requests.OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED)

    async def first_since(self, partitions: Collection[Partition], milliseconds: int) -> dict[Partition, int]:
        """Return the first offset with this time of the epoch or a later one, for the partitions that have one."""
        found = await self._offsets(partitions, _requests.OffsetSpec.for_timestamp(milliseconds))
        return {partition: offset for partition, offset in found.items() if offset >= 0}

    async def _offsets(
        self, partitions: Collection[Partition], which: object, level: IsolationLevel = IsolationLevel.READ_COMMITTED
    ) -> dict[Partition, int]:
        if not partitions:
            return {}
        asked = {TopicPartition(*each): which for each in partitions}
        found = await self._ask(
            "describe topic",
            lambda admin, limit: admin.list_offsets(asked, isolation_level=level, request_timeout=limit),
        )
        return {(each.topic, each.partition): answer.offset for each, answer in found.items()}

    async def delete_before(self, offsets: Mapping[Partition, int]) -> None:
        if asked := [TopicPartition(*partition, offset) for partition, offset in offsets.items()]:
            await self._ask(
                "delete records of topic", lambda admin, limit: admin.delete_records(asked, request_timeout=limit)
            )

    # Groups

    async def commits(self, group: str, partitions: Collection[Partition]) -> dict[Partition, Commit]:
        if not partitions:
            return {}
        asked = [TopicPartition(*each) for each in partitions]
        found = await self._ask("describe group", lambda _, limit: {group: self._commits.ask(group, asked, limit)})
        return commits_in(found[group])

    async def groups(self) -> list[str]:
        """Return the groups that the user may see."""
        found = await self._ask(
            "list the groups of", lambda admin, limit: {"cluster": admin.list_consumer_groups(request_timeout=limit)}
        )
        return [each.group_id for each in found["cluster"].valid]

    async def count_members(self, group: str) -> int:
        found = await self._ask(
            "describe group",
            lambda admin, _: admin.describe_consumer_groups([group], request_timeout=_COORDINATOR_SECONDS),
            ("GROUP_ID_NOT_FOUND",),
        )
        return len(found[group].members) if found else 0

    async def delete_group(self, group: str) -> None:
        await self._ask(
            "delete group",
            lambda admin, _: admin.delete_consumer_groups([group], request_timeout=_COORDINATOR_SECONDS),
            ("GROUP_ID_NOT_FOUND", "NON_EMPTY_GROUP"),
        )

    # Calls

    async def _ask(
        self, action: str, request: Request, ignored: Collection[str] = (), *, seconds: float = _REQUEST_SECONDS
    ) -> dict[Any, Any]:
        """Return the answer for each subject, except for those with one of the `ignored` errors."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + CALL_SECONDS
        pauses = Pauses(0.02, 1)
        while True:
            await self._cluster.wait_connected(deadline)
            answers, errors = await _outcomes(request(self._cluster.admin, seconds), seconds)
            errors = {subject: error for subject, error in errors.items() if error.name() not in ignored}
            if not errors:
                return answers
            pause = pauses.next()
            for subject, error in errors.items():
                what = f"{action} {getattr(subject, 'topic', subject)!r}"
                if is_denied(error):
                    raise AccessDenied(f"Kafka denies this user the right to {what}; ask for it", code=error.code())
                if error.name().startswith(_FINAL_ERRORS):
                    raise TopologyError(f"Kafka refuses to {what}: {error.str()}")
                if loop.time() + pause > deadline:
                    raise TimedOut(f"Kafka could not {what} within {CALL_SECONDS:g} s: {error.str()}")
            if any(error.name() in _WRONG_NODE for error in errors.values()):
                self._cluster.renew_admin()
            await asyncio.sleep(pause)


async def _outcomes(futures: Mapping[Any, Future[Any]], seconds: float) -> tuple[dict[Any, Any], dict[Any, KafkaError]]:
    answers: dict[Any, Any] = {}
    errors: dict[Any, KafkaError] = {}
    for subject, future in futures.items():
        try:
            if not future.done():
                waiting = asyncio.wrap_future(future)
                waiting.add_done_callback(mark_as_read)
                # The client may never answer a request whose connection it has given up.
                await asyncio.wait({waiting}, timeout=seconds + 1)
            answer = future.result(0)
            # If a leader is silent until the time limit, the client gives this offset and no error.
            if getattr(answer, "offset", None) == OFFSET_INVALID:
                errors[subject] = KafkaError(KafkaError.REQUEST_TIMED_OUT, "the leader of a partition does not answer")
            else:
                answers[subject] = answer
        except KafkaException as error:
            errors[subject] = error_in(error)
        except TimeoutError:
            return answers, {subject: KafkaError(KafkaError.REQUEST_TIMED_OUT)}
    return answers, errors
