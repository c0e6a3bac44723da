"""Reads the commits of groups, each through a consumer that does not join.

The admin client has a call for this. But if the group's coordinator has moved, as in each rolling restart of a cluster,
that call ends the process with a segmentation fault (librdkafka 5040).
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from concurrent.futures import Future

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

from .clients import POLL_SECONDS, Clients, ClientThread, is_denied

_IDLE_SECONDS = 30.0
"""Time for which a client waits for the next question about its group."""

_Answer = Future[list[TopicPartition]]


class _GroupClient(ClientThread[Consumer]):
    """It ends at its first failure, because a client reports a missing right only once."""

    def __init__(self, clients: Clients, group: str) -> None:
        self._questions: deque[tuple[list[TopicPartition], float, _Answer]] = deque()
        super().__init__(
            clients, Consumer, f"reads the commits of {group}", {"group.id": group, "enable.auto.commit": False}
        )

    def ask(self, partitions: list[TopicPartition], seconds: float) -> _Answer:
        answer = _Answer()
        self._questions.append((partitions, time.monotonic() + seconds, answer))
        self._has_work.set()
        return answer

    def _step(self) -> None:
        if not self._questions:
            self.client.poll(0)
            self._wait_for_work(POLL_SECONDS)
            return
        partitions, deadline, answer = self._questions.popleft()
        try:
            answer.set_result(self._read(partitions, max(deadline - time.monotonic(), POLL_SECONDS)))
        except KafkaException as error:
            self.stop()
            denial = self._denial()
            answer.set_exception(KafkaException(denial or error.args[0]))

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
    def __init__(self, clients: Clients) -> None:
        self._clients = clients
        self._open: dict[str, tuple[_GroupClient, asyncio.TimerHandle]] = {}

    def ask(self, group: str, partitions: list[TopicPartition], seconds: float) -> _Answer:
        """A question that waits behind a failed one gets no answer."""
        client = None
        if group in self._open:
            client, ending = self._open.pop(group)
            ending.cancel()
        if client is None or client.is_stopping:
            client = _GroupClient(self._clients, group)
        self._open[group] = client, asyncio.get_running_loop().call_later(_IDLE_SECONDS, self._end, group)
        return client.ask(partitions, seconds)

    def ask_once(self, group: str, partitions: list[TopicPartition], seconds: float) -> _Answer:
        """Ask through a client that ends with its answer."""
        client = _GroupClient(self._clients, group)
        answer = client.ask(partitions, seconds)
        answer.add_done_callback(lambda _: client.stop())
        return answer

    def _end(self, group: str) -> None:
        client, _ = self._open.pop(group)
        client.stop()
