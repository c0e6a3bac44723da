"""Shares the batch calls of SQS and SNS among concurrent callers, and finds the result of each entry."""

import asyncio
import logging
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import batched, count
from math import inf
from typing import Any, NamedTuple

import msgspec

from acemq.core.transport import ROUTED, Blocked, NotConnected, Phase, Published, PublishResult, TimedOut
from acemq.errors import AcemqError, ClosedError
from acemq.transports.base.coalescer import BatchRequest, Coalescer

from .capabilities import DEDUPLICATION_SECONDS, MAX_BATCH_ENTRIES
from .errors import of_entry
from .reconnector import Answer, AwsReconnector

MAX_IDLE_BATCHERS = 1_000
"""A program that answers requests sends to ever new queues."""
MAX_DOUBT_SECONDS = DEDUPLICATION_SECONDS / 2
"""An entry without an answer is sent again only for so long, so that a FIFO queue still knows its id."""

log = logging.getLogger("acemq.aws")


class BatchCall(NamedTuple):
    """A batch operation on one queue or topic."""

    operation: str
    address: str
    """URL of the queue, or ARN of the topic."""
    max_concurrent: int = 4
    max_bytes: float = inf
    max_tries: float = inf


class BatchEntry(msgspec.Struct, eq=False):
    fields: dict[str, Any]
    deadline: float
    """It is not sent after this time, by the event loop's clock."""
    size: int = 0
    result: PublishResult | None = None
    """`ROUTED`: AWS has carried it out. `REFUSED`: it has not. `FAILED`: that is unknown."""
    error: AcemqError | None = None
    """Why its last try has failed."""
    tries: int = 0
    open_tries: int = 0
    """Tries that may have taken effect."""

    @property
    def outcome(self) -> PublishResult:
        assert self.result is not None
        return self.result

    def give_up(self, error: AcemqError) -> PublishResult:
        if self.result is None:
            self.result = PublishResult(Published.FAILED if self.open_tries else Published.REFUSED, error)
        return self.result


class Batcher:
    """Sends the entries of one `BatchCall`. No timer delays an entry; those that wait for a free call share it.

    An entry is sent again after a passing failure, even if it may have taken effect, as AWS's own clients do. So
    the entries of one call can be carried out in any order.
    """

    def __init__(self, server: AwsReconnector, call: BatchCall) -> None:
        self._server = server
        self._call = call
        self.coalescer = Coalescer[BatchEntry, PublishResult](
            self._run_tracked,
            max_concurrent=call.max_concurrent,
            max_items=MAX_BATCH_ENTRIES,
            may_send=lambda: True,
            on_timeout=self._time_out,
        )

    def submit(self, entries: list[BatchEntry], within: float) -> list[asyncio.Future[Sequence[PublishResult]]]:
        """When the futures are done, each entry has its result."""
        return [
            self.coalescer.submit(part, within).future for part in batched(entries, MAX_BATCH_ENTRIES, strict=False)
        ]

    def _time_out(self, request: BatchRequest[BatchEntry, PublishResult]) -> None:
        request.future.set_result([self._result_of(entry) for entry in request.items])

    def _result_of(self, entry: BatchEntry) -> PublishResult:
        if entry.result is not None:
            return entry.result
        server = self._server
        if not server.is_connected and not entry.open_tries:
            if server.phase not in (Phase.CLOSING, Phase.CLOSED):
                last = server.last_error
            else:
                last = "the transport is closed"
            reason = (last or "no answer").removeprefix(f"{server.name}: ")
            return entry.give_up(NotConnected(f"no connection to {server.name}: {reason}", hosts=(server.name,)))
        return entry.give_up(entry.error or TimedOut(f"{server.name}: no answer to {self._call.operation} in time"))

    async def _run_tracked(self, entries: list[BatchEntry]) -> list[PublishResult]:
        with suppress(NotConnected, ClosedError):
            await self._server.result_of(self._server.track(self._run(entries)))
        return [self._result_of(entry) for entry in entries]

    async def _run(self, entries: list[BatchEntry]) -> None:
        server = self._server
        pauses = count()
        while wanted := self._still_wanted(entries):
            if not server.is_connected:
                await server.wait_connected(max(entry.deadline for entry in wanted))
                continue
            batch = list(self._fitting(wanted))
            await self._send(batch)
            if failed := self._still_wanted(batch):
                # A longer pause would keep this call from the entries that come next.
                left = max(entry.deadline for entry in failed) - server.time()
                await asyncio.sleep(min(server.options.reconnect.pause(next(pauses)), left))

    def _still_wanted(self, entries: list[BatchEntry]) -> list[BatchEntry]:
        now = self._server.time()
        return [entry for entry in entries if entry.result is None and entry.deadline > now]

    def _fitting(self, entries: list[BatchEntry]) -> Iterator[BatchEntry]:
        size = 0
        for at, entry in enumerate(entries):
            size += entry.size
            if at and size > self._call.max_bytes:
                return
            yield entry

    async def _send(self, batch: list[BatchEntry]) -> None:
        for at, entry in enumerate(batch):
            entry.fields["Id"] = str(at)
            entry.tries += 1
            entry.open_tries += 1
        call = self._call
        fields = [entry.fields for entry in batch]
        try:
            if call.operation == "PublishBatch":
                sending = self._server.call(
                    "sns", call.operation, TopicArn=call.address, PublishBatchRequestEntries=fields
                )
            else:
                sending = self._server.call("sqs", call.operation, QueueUrl=call.address, Entries=fields)
            answer = await sending
        except AcemqError as error:
            for entry in batch:
                self._note_failure(entry, error)
        else:
            self._read_answer(batch, answer)

    def _read_answer(self, batch: list[BatchEntry], answer: Answer) -> None:
        operation = self._call.operation
        items: dict[str, list[Answer]] = {}
        for item in (*answer.get("Successful", ()), *answer.get("Failed", ())):
            items.setdefault(item.get("Id", ""), []).append(item)
        for entry in batch:
            found = items.pop(entry.fields["Id"], [])
            if len(found) != 1:
                self._note_failure(entry, TimedOut(f"the answer to {operation} has {len(found)} results for it"))
            elif "Code" in found[0]:
                error = of_entry(found[0], operation)
                if error.retryable:
                    self._server.report_setback(error)
                self._note_failure(entry, error)
            elif entry.result is None:
                broker_id = found[0].get("MessageId")
                entry.result = ROUTED if broker_id is None else PublishResult(Published.ROUTED, None, broker_id)
        if items:
            log.warning("the answer to %s has results for entries that were not sent; they are ignored", operation)

    def _note_failure(self, entry: BatchEntry, error: AcemqError) -> None:
        entry.error = error
        if isinstance(error, TimedOut):
            entry.deadline = min(entry.deadline, self._server.time() + MAX_DOUBT_SECONDS)
        else:
            entry.open_tries -= 1
        if not isinstance(error, TimedOut | Blocked | NotConnected) or entry.tries >= self._call.max_tries:
            entry.give_up(error)


class Batchers:
    """The batchers of all queues and topics, for one purpose."""

    def __init__(self, server: AwsReconnector) -> None:
        self._server = server
        self._batchers: dict[BatchCall, Batcher] = {}

    @property
    def outstanding(self) -> int:
        return sum(batcher.coalescer.outstanding for batcher in self._batchers.values())

    def submit(
        self, call: BatchCall, entries: list[BatchEntry], within: float
    ) -> list[asyncio.Future[Sequence[PublishResult]]]:
        if (batcher := self._batchers.get(call)) is None:
            if len(self._batchers) >= MAX_IDLE_BATCHERS:
                for idle in [key for key, each in self._batchers.items() if not each.coalescer.outstanding]:
                    self._batchers.pop(idle).coalescer.close()
            batcher = self._batchers[call] = Batcher(self._server, call)
        return batcher.submit(entries, within)

    async def wait_for_sent(self) -> None:
        await asyncio.gather(*(batcher.coalescer.wait_for_sent() for batcher in self._batchers.values()))

    async def wait_idle(self) -> None:
        for batcher in list(self._batchers.values()):
            await batcher.coalescer.wait_idle()

    async def close(self) -> None:
        """Give all entries their results. Call it when the server is closed."""
        for batcher in self._batchers.values():
            batcher.coalescer.close()
            batcher.coalescer.withdraw_all()
        await self.wait_idle()
