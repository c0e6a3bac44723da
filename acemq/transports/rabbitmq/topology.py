"""Applies a topology, remembers it, and restores it after a loss. Never deletes or migrates an object by itself."""

import asyncio
import logging
from collections.abc import AsyncGenerator, Coroutine, Iterable, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import Any

from aiormq import Channel, spec

from acemq.core.clock import Clock
from acemq.core.topology import (
    DEAD_LETTER_EXCHANGE,
    Binding,
    Declaration,
    Finding,
    Topology,
    check_drift,
    dead_letter_topology,
)
from acemq.core.transport import (
    AccessDenied,
    ApplyMode,
    Depth,
    ExchangeMissing,
    Kind,
    NotConnected,
    QueueMissing,
    QueueUnavailable,
    TimedOut,
    TransportError,
)
from acemq.errors import ConfigurationError

from . import capabilities, methods
from .availability import SILENCE_SECONDS
from .broker_calls import BrokerCalls, Method
from .broker_errors import (
    ACCESS_REFUSED,
    LOCKED,
    NOT_FOUND,
    PRECONDITION_FAILED,
    explain_denial,
)
from .capabilities import NO_LONGER_MADE
from .comparison import (
    BOUND_LATER,
    CheckedObject,
    check_bindings,
    check_object,
    closes_connection,
    create_object,
    name_of,
    or_substitute,
    with_substitute,
)
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection
from .quorum import count_reliably
from .reconnector import Reconnector

log = logging.getLogger("acemq.rabbitmq")

_BIND_AGAIN_SECONDS = 2.0
_DEPTH_PATIENCE_SECONDS = 8.0
"""A queue with a long backlog may be slow to count it."""
_MAX_COUNTS_AT_ONCE = 32

type _Key = tuple[str, str, str, str]


class DeclaredTopology:
    """Topology on the broker, as far as this transport has declared or checked it."""

    def __init__(self, reconnector: Reconnector, clock: Clock) -> None:
        self._reconnector = reconnector
        self._clock = clock
        self._known: dict[_Key, Declaration] = {}
        self._applied: dict[_Key, Declaration] = {}
        self.read_as_streams: set[str] = set()
        """Queues that the broker has let this transport read from an offset."""
        self._exchange_seen_at: dict[str, float] = {}
        """When an exchange that this transport declared last existed, by the time of the event loop."""
        self._restored_on: AmqpConnection | None = None
        self._counted_on: AmqpConnection | None = None
        self._restoring: asyncio.Task[None] | None = None
        self._unbound: set[_Key] = set()
        """Bindings that wait for the node of their queue."""
        self._count_turn = asyncio.Semaphore(_MAX_COUNTS_AT_ONCE)
        self._counts = 0
        self._spare_channels: list[Channel] = []
        """Handed on to counts that wait for their turn, which saves two round trips of three."""

    # No I/O

    def declaration_of(self, kind: Kind, name: str) -> Declaration | None:
        """A queue or exchange as this transport has declared or found it."""
        return self._known.get(_key_of_object(kind, name))

    def counts_deliveries(self, queue: str) -> bool | None:
        declared = self.declaration_of("queue", queue)
        return None if declared is None else declared.type == "quorum"

    def is_stream(self, queue: str) -> bool:
        """Whether a queue is known to be a stream."""
        declared = self.declaration_of("queue", queue)
        return queue in self.read_as_streams if declared is None else declared.type == "stream"

    def refuse_stream(self, queue: str, call: str) -> None:
        """Raise for a call that makes RabbitMQ close the connection, or that would change the log."""
        if self.is_stream(queue):
            raise ConfigurationError(
                f"{queue!r} is a stream, which keeps its entries, so it cannot be {call}; "
                f"read it with mq.stream({queue!r}, …).read(…)"
            )

    def run_background(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run work until it ends, or the transport is closed."""
        return self._reconnector.track(work)

    # apply

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        capabilities.SEPARATE_CONNECTIONS.check(topology)
        wanted = topology.describe()
        for each in wanted:
            if "\n" in each.name or "\r" in each.name:
                raise ConfigurationError(
                    f"{each.kind} {each.name!r} has a line break, which RabbitMQ drops when it declares, so that "
                    "no message sent to this name would arrive; remove it from the name"
                )
        async with self._broker_calls() as broker:
            seen = await broker.for_each(check_object, [declared for declared in wanted if declared.kind != "binding"])
            seen += [CheckedObject(*each) for each in check_bindings(wanted, [each.finding for each in seen])]
            match mode:
                case ApplyMode.REPORT:
                    seen = [await with_substitute(broker, each) for each in seen]
                case ApplyMode.VERIFY:
                    seen = [await or_substitute(broker, each) for each in seen]
                    check_drift([each.finding for each in seen], nor_missing=True)
                case ApplyMode.CREATE:
                    check_drift([each.finding for each in seen])
                    bindings = [each for each in seen if each.declared.kind == "binding"]
                    # Queues are created in their order, by which others tell that an ordered queue is unfinished.
                    seen = [await create_object(broker, each) for each in seen if each.declared.kind != "binding"]
                    seen += await broker.for_each(create_object, bindings)
                    self._applied |= {_key(each.declared): each.declared for each in seen}
                    for key in {_key(each.declared) for each in seen if each.finding.note == BOUND_LATER}:
                        if key not in self._unbound:
                            self._unbound.add(key)
                            self.run_background(self._bind_later(key))
                    now = asyncio.get_running_loop().time()
                    self._exchange_seen_at |= {
                        each.declared.name: now for each in seen if each.declared.kind == "exchange"
                    }
        self._known |= {
            _key(each.declared): each.declared for each in seen if each.finding.verdict in ("present", "created")
        }
        return [each.finding for each in seen]

    async def _bind_later(self, key: _Key) -> None:
        """Before version 4.2, RabbitMQ binds no queue whose node is down. It cannot show whether the binding exists."""
        try:
            while (declared := self._applied.get(key)) is not None:
                with suppress(QueueUnavailable, NotConnected, TimedOut):
                    async with self._broker_calls() as broker:
                        await broker.call(partial(methods.declare, declared=declared))
                    return
                await asyncio.sleep(_BIND_AGAIN_SECONDS)
        except TransportError as error:
            log.warning("the binding of %r to %r could not be declared: %s", key[1], key[2], error)
        finally:
            self._unbound.discard(key)

    async def restore(self, connection: AmqpConnection, queue: str, *, was_deleted: bool) -> bool:
        """Declare again all that `apply` has created, once per connection, because `queue` is missing.

        Returns False if that would be wrong: this transport did not declare the queue, or it was deleted on purpose.
        Queues that are deleted with their connection or consumer are declared again each time.
        """
        declared = self._applied.get(_key_of_object("queue", queue))
        if declared is None or (was_deleted and not (declared.exclusive or declared.auto_delete)):
            return False
        was_restored = self._restored_on is connection and self._restoring is not None and self._restoring.done()
        if was_restored and (declared.exclusive or declared.auto_delete):
            # It may be deleted many times: with its last consumer, even a paused one.
            its_own = [each for each in self._applied.values() if _belongs_to(each, "queue", queue)]
            await self._declare_again(connection, its_own)
        else:
            await self._restore_on(connection)
            if not (declared.exclusive or declared.auto_delete):
                self._count_restore(connection)
        return True

    async def _restore_on(self, connection: AmqpConnection) -> None:
        if self._restored_on is not connection:
            self._restored_on = connection
            self._restoring = self._reconnector.track(self._declare_again(connection, self._applied.values()))
        if self._restoring is not None:
            await asyncio.wait({self._restoring})

    def _count_restore(self, connection: AmqpConnection) -> None:
        """Count a successful restore once, however many consumers and publishers have waited for it."""
        if self._restored_on is connection and self._counted_on is not connection:
            self._counted_on = connection
            self._reconnector.report_restore()

    async def _declare_again(self, connection: AmqpConnection, declarations: Iterable[Declaration]) -> None:
        log.warning("%s: the declared topology is missing; declaring it again", connection.endpoint)
        refusals: list[str] = []
        try:
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS), BrokerCalls(connection) as broker:
                for declared in sorted(declarations, key=_declaration_order):
                    try:
                        await broker.call(partial(methods.declare, declared=declared))
                    except QueueUnavailable:
                        continue  # it exists
                    except TransportError as refusal:
                        text = str(refusal)
                        if closes_connection(refusal, declared):
                            del self._applied[_key(declared)]  # it would close the connection each time
                            text = f"{text.rstrip('.')}. {NO_LONGER_MADE}"
                        refusals.append(f"{name_of(declared)}: {text}")
        except TimeoutError:
            refusals.append("no answer")
        if refusals:
            self._restored_on = None  # the next attempt then tries this again
            log.error("%s: not everything could be declared again: %s", connection.endpoint, "; ".join(refusals))

    # Single calls

    async def check_exchange(self, connection: AmqpConnection, name: str) -> None:
        """Raise `ExchangeMissing` or another `TransportError` if an exchange cannot be published to.

        An exchange that this transport declared and that is missing after a reconnect is declared again, once per
        connection.
        """
        there = await self._has_exchange(connection, name)
        if not there and self._exchange_seen_at.get(name, connection.connected_at) < connection.connected_at:
            current = self._reconnector.connection or connection
            await self._restore_on(current)
            self._count_restore(current)
            there = await self._has_exchange(connection, name)
        if name in self._exchange_seen_at:
            self._exchange_seen_at[name] = asyncio.get_running_loop().time()
        if not there:
            raise ExchangeMissing(f"exchange {name!r} does not exist", code=NOT_FOUND)

    async def _has_exchange(self, connection: AmqpConnection, name: str) -> bool:
        async with connection.temporary_channel() as channel:
            try:
                await connection.call(methods.check(channel, "exchange", name))
            except TransportError as error:
                if error.code == NOT_FOUND:
                    return False
                if error.code != ACCESS_REFUSED:  # publishing needs another permission than checking
                    raise
        return True

    async def keeps_dead_letters(self, queue: str) -> bool:
        """Whether messages that the broker dead-letters from this queue are certain to reach `{queue}.dlq`.

        That is so if the broker accepts all declarations that this takes. Missing objects are created.
        """
        declared = self.declaration_of("queue", queue)
        if declared is None or declared.arguments.get("x-dead-letter-exchange") != DEAD_LETTER_EXCHANGE:
            return False
        beside = [self._known.get(_key(each), each) for each in dead_letter_topology(queue).describe()]
        try:
            async with self._broker_calls() as broker:
                for each in (declared, *beside):
                    await broker.call(partial(methods.declare, declared=each))
        except TransportError:
            return False
        return True

    async def depth(self, queue: str) -> Depth:
        async with self._broker_calls() as broker:
            try:
                found = await self._count(broker, queue)
            except TransportError as error:
                if error.code == NOT_FOUND:
                    raise QueueMissing(f"there is no queue {queue!r}", code=NOT_FOUND) from None
                raise explain_denial(error, f"queue {queue!r}") from None
        # RabbitMQ 4 counts the entries of a stream, which wait for no consumer.
        ready = 0 if self.is_stream(queue) else found.message_count or 0
        return Depth(
            ready=ready, held=None, delayed=None, exact=False, at=self._clock.now(),
            consumers=found.consumer_count,
        )  # fmt: skip

    async def _count(self, broker: BrokerCalls, queue: str) -> spec.Queue.DeclareOk:
        self._counts += 1
        try:
            async with self._count_turn:
                spare = self._spare_channels
                while spare and broker.channel is None:
                    channel = spare.pop()
                    if not channel.is_closed:
                        broker.channel = channel
                found = await broker.look_up(queue, _DEPTH_PATIENCE_SECONDS)
                if self._counts > _MAX_COUNTS_AT_ONCE and broker.channel is not None:
                    spare.append(broker.channel)
                    broker.channel = None
                return found
        finally:
            self._counts -= 1

    async def exists(self, name: str, kind: Kind) -> bool:
        try:
            return await self.find(name, kind)
        except QueueUnavailable:
            return True

    async def require_available(self, queue: str) -> None:
        """Raise `QueueUnavailable` for a classic queue whose node is down."""
        declared = self.declaration_of("queue", queue)
        if declared is not None and declared.type == "classic":
            with suppress(AccessDenied):  # reading needs another permission than checking
                await self.find(queue)

    async def find(self, name: str, kind: Kind = "queue", patience: float = SILENCE_SECONDS) -> bool:
        """Whether it exists. Raises `QueueUnavailable`, where other calls on the queue might get no answer."""
        async with self._broker_calls() as broker:
            try:
                await broker.check(kind, name, patience)
            except TransportError as error:
                if error.code == NOT_FOUND:
                    return False
                if error.code != LOCKED:  # an exclusive queue of another connection exists, too
                    raise explain_denial(error, f"{kind} {name!r}") from None
        return True

    async def delete(self, name: str, kind: Kind, *, only_if_empty: bool) -> bool:
        if only_if_empty and kind == "queue":
            self.refuse_stream(name, "deleted with only_if_empty=True")
        # RabbitMQ reports success for deleting a missing object, so check first.
        if not await self.find(name, kind, _DEPTH_PATIENCE_SECONDS):
            return False
        known = self.declaration_of(kind, name)
        if_empty = only_if_empty and known is not None and known.type == "classic"
        if only_if_empty and kind == "queue" and not if_empty:
            # There is no such option for quorum queues: RabbitMQ would close the whole connection with 540. So count
            # first; messages that arrive in between are deleted with the queue.
            async with self._broker_calls():
                connection = await self._reconnector.wait_for_connection()
                is_quorum = self.counts_deliveries(name)
                if (await count_reliably(connection, name, is_quorum=is_quorum)).ready:
                    return False
        try:
            await self._ask(lambda channel: methods.delete(channel, kind, name, if_empty=if_empty), f"{kind} {name!r}")
        except TransportError as error:
            if error.code == PRECONDITION_FAILED and only_if_empty:
                return False
            raise
        for memory in (self._known, self._applied):
            for key in [key for key, declared in memory.items() if _belongs_to(declared, kind, name)]:
                del memory[key]
        if kind == "exchange":
            self._exchange_seen_at.pop(name, None)
        else:
            self.read_as_streams.discard(name)
        return True

    async def unbind(self, binding: Binding) -> bool | None:
        """RabbitMQ reports success for a missing binding, so only a missing queue or exchange gives `False`."""
        has_ends = await self.find(binding.queue) and await self.find(binding.exchange, "exchange")
        if has_ends:
            await self._ask(partial(methods.unbind, binding=binding), f"the binding of queue {binding.queue!r}")
        for memory in (self._known, self._applied):
            memory.pop(("binding", binding.queue, binding.exchange, binding.key), None)
        return None if has_ends else False

    async def purge(self, queue: str) -> int | None:
        self.refuse_stream(queue, "purged")
        done = await self._ask(lambda channel: methods.purge(channel, queue), f"queue {queue!r}")
        if done is None:
            raise QueueMissing(f"there is no queue {queue!r}", code=NOT_FOUND)
        return done.message_count

    async def _ask[T](self, question: Method[T], what: str) -> T | None:
        """The broker's answer, or `None` if the object does not exist."""
        async with self._broker_calls() as broker:
            try:
                return await broker.call(question)
            except TransportError as error:
                if error.code == NOT_FOUND:
                    return None
                raise explain_denial(error, what) from None

    @asynccontextmanager
    async def _broker_calls(self) -> AsyncGenerator[BrokerCalls]:
        try:
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS) as limit:
                connection = await self._reconnector.wait_for_connection()
                async with BrokerCalls(connection) as broker:
                    broker.on_answer = lambda: limit.reschedule(
                        asyncio.get_running_loop().time() + ANSWER_TIMEOUT_SECONDS
                    )
                    yield broker
        except TimeoutError:
            if self._reconnector.connection is None:
                raise NotConnected(
                    f"no connection to the broker within {ANSWER_TIMEOUT_SECONDS:g} s: {self._reconnector.last_error}"
                ) from None
            raise TimedOut(f"no answer from the broker within {ANSWER_TIMEOUT_SECONDS:g} s") from None


def _key(declared: Declaration) -> _Key:
    return declared.kind, declared.name, declared.exchange, declared.routing_key


def _key_of_object(kind: Kind, name: str) -> _Key:
    return kind, name, "", ""


def _declaration_order(declared: Declaration) -> int:
    return ("exchange", "queue", "binding").index(declared.kind)


def _belongs_to(declared: Declaration, kind: Kind, name: str) -> bool:
    if declared.kind == "binding":
        return name == (declared.name if kind == "queue" else declared.exchange)
    return declared.kind == kind and declared.name == name
