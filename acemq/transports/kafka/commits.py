"""Reads the commits of groups, each through a consumer that does not join.

The admin client has a call for this. But if the group's coordinator has moved, as in each rolling restart of a cluster,
that call ends the process with a segmentation fault (librdkafka 5040).
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from typing import NamedTuple

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

from acemq.errors import AcemqError

from .clients import POLL_SECONDS, Clients, ClientThread, is_denied

MAX_CLIENTS = 8
"""Each client has threads, connections and open files. After an outage, all queues ask at once."""
_IDLE_SECONDS = 30.0
"""Time for which a client waits for the next question about its group."""

type _Answer = Future[list[TopicPartition]]


class _Question(NamedTuple):
    group: str
    partitions: list[TopicPartition]
    deadline: float
    answer: _Answer


class _GroupClient(ClientThread[Consumer]):
    """It ends at its first failure, because a client reports a missing right only once."""

    def __init__(self, clients: Clients, group: str, on_answer: Callable[[], None]) -> None:
        self._questions: deque[_Question] = deque()
        self._on_answer = on_answer
        super().__init__(
            clients, Consumer, f"reads the commits of {group}", {"group.id": group, "enable.auto.commit": False}
        )

    @property
    def is_busy(self) -> bool:
        return bool(self._questions) and not self.is_stopping

    def ask(self, question: _Question) -> None:
        self._questions.append(question)
        self._has_work.set()

    def _step(self) -> None:
        if not self._questions:
            self.client.poll(0)
            self._wait_for_work(POLL_SECONDS)
            return
        _, partitions, deadline, answer = self._questions[0]
        try:
            answer.set_result(self._read(partitions, max(deadline - time.monotonic(), POLL_SECONDS)))
        except KafkaException as error:
            self.stop()
            denial = self._denial()
            answer.set_exception(KafkaException(denial or error.args[0]))
        finally:
            self._questions.popleft()
            self._post(self._on_answer)

    def _read(self, partitions: list[TopicPartition], seconds: float) -> list[TopicPartition]:
        found = self.client.committed(partitions, timeout=seconds)
        for each in found:
            if each.error is not None and not each.error.name().startswith("UNKNOWN_TOPIC"):
                raise KafkaException(each.error)
        return found

    def _denial(self) -> KafkaError | None:
        """Without the right on the group, the question only times out, and the cause arrives as an event."""
        errors = (event.error() for event in self.client.consume(100, 0))
        return next((error for error in errors if error is not None and is_denied(error)), None)

    def _close(self) -> None:
        self.client.close()


class CommitReader:
    """A client knows one group. If all clients are busy, a question about another group waits for its turn."""

    def __init__(self, clients: Clients) -> None:
        self._clients = clients
        self._open: dict[str, tuple[_GroupClient, asyncio.TimerHandle]] = {}
        """The client that was asked last comes last."""
        self._waiting: list[_Question] = []

    def ask(self, group: str, partitions: list[TopicPartition], seconds: float) -> _Answer:
        """A question gets no answer if it waits behind a failed one, or if its turn does not come in time."""
        answer: _Answer = Future()
        self._waiting.append(_Question(group, partitions, time.monotonic() + seconds, answer))
        self._hand_out()
        return answer

    def _hand_out(self) -> None:
        questions, self._waiting = self._waiting, []
        for question in questions:
            if question.deadline < time.monotonic():
                continue
            if not self._make_room(question.group):
                self._waiting.append(question)
                continue
            try:
                self._client_of(question.group).ask(question)
            except AcemqError as error:
                question.answer.set_exception(error)

    def _make_room(self, group: str) -> bool:
        if group in self._open or len(self._open) < MAX_CLIENTS:
            return True
        idle = next((name for name, (client, _) in self._open.items() if not client.is_busy), None)
        if idle is not None:
            self._end(idle)
        return idle is not None

    def _client_of(self, group: str) -> _GroupClient:
        client = None
        if group in self._open:
            client, ending = self._open.pop(group)
            ending.cancel()
        if client is None or client.is_stopping:
            client = _GroupClient(self._clients, group, self._hand_out)
        self._open[group] = client, asyncio.get_running_loop().call_later(_IDLE_SECONDS, self._end, group)
        return client

    def _end(self, group: str) -> None:
        client, ending = self._open.pop(group)
        ending.cancel()
        client.stop()
