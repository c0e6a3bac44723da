"""Simulated crashes of handlers: before a direct send, before the commit of `once`, and before the acknowledgement.

A single message of a plain queue loses its acknowledgement, and the broker delivers it again. All other repeats happen
in place, on a copy of the message, so that no later message overtakes them.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextvars import ContextVar
from copy import copy, deepcopy
from functools import partial
from typing import Any, Literal
from weakref import WeakKeyDictionary, WeakSet

from msgspec.structs import replace

from acemq.core.ack import Ack, Verdict
from acemq.core.clock import Clock, InterruptibleSleep
from acemq.core.direct_calls import DIRECT_CALL_WATCHER
from acemq.core.message import CURRENT, IN_BATCH, Message
from acemq.core.transport import Delivery, Settled, Settlement, Transport, Verb
from acemq.engine.consuming import Batch, is_accepted
from acemq.engine.consuming.environment import CallHandler
from acemq.engine.publishing.draft import Draft
from acemq.engine.publishing.interceptors import PublishInterceptor
from acemq.jobs.tasks.context import CURRENT_JOB
from acemq.testing.crashes import SEND_RULE, Crashes, DirectCalls, SimulatedCrash
from acemq.testing.recording import Handling, Log, Sent
from acemq.transports.memory.queues import DeliveryHandle, QueuedMessage

type _Moment = Literal["send", "commit", "acknowledgement"]
type _Given = Message[Any] | Batch[Any]

_RULES: dict[_Moment, str] = {
    "send": SEND_RULE,
    "commit": "Give each call to another service an idempotency key, such as message.id",
    "acknowledgement": (
        "Write to the database under once(), and give each call to another service an idempotency key, "
        "also under idempotency="
    ),
}
_FAILURES = (Verdict.RETRY, Verdict.REJECT, Verdict.PARK)
_SHORTEST_SLEEP_SECONDS = 1e-6
"""The harness ends this sleep when it has run the due jobs. A test that moves the clock itself ends it, too."""

_CURRENT_RUN: ContextVar[_Run | None] = ContextVar("acemq_run_with_crashes", default=None)


class MessageCrashes(PublishInterceptor):
    """The crashes of the handlers of one connection."""

    def __init__(self, crashes: Crashes, clock: Clock) -> None:
        self._crashes = crashes
        self._before_repeat = InterruptibleSleep(clock)
        self._waiting_repeats = 0
        self._to_lose: WeakKeyDictionary[Delivery, Message[Any]] = WeakKeyDictionary()
        """Accepted deliveries whose acknowledgement will be lost."""
        self._lost: dict[QueuedMessage, Message[Any]] = {}
        """The messages of the broker that have lost an acknowledgement."""
        self._redeliveries: WeakSet[Delivery] = WeakSet()
        """The later deliveries of these messages that have reached a handler."""
        self._sent_by_repeats: set[str] = set()
        self._with_jobs: set[tuple[str, ...]] = set()
        """The messages whose handler has enqueued a job directly."""

    # The seams of the connection

    def around_handler(self, call: CallHandler, in_place: bool) -> CallHandler:
        return partial(self._handle, call, in_place)

    def before_commit(self, messages: Sequence[Message[Any]]) -> None:
        if (run := _CURRENT_RUN.get()) is not None:
            run.has_reached_commit = True
            run.crash_if_due("commit", "the commit", messages)

    def before_publish(self, draft: Draft, /) -> None:
        run, job = _CURRENT_RUN.get(), CURRENT_JOB.get()
        if (run is not None and run.is_repeat) or (job is not None and job.id in self._crashes.lost_steps):
            self._sent_by_repeats.add(draft.envelope.id)

    # Handling

    async def _handle(self, call: CallHandler, in_place: bool, given: _Given) -> object:
        messages = list(given) if isinstance(given, Batch) else [given]
        is_batch = isinstance(given, Batch)
        lost = [self._lost.get(stored) if (stored := _stored(each.delivery)) else None for each in messages]
        self._redeliveries.update(each.delivery for each, first in zip(messages, lost, strict=True) if first)
        again = _copier(messages)
        make_run = partial(_Run, self._crashes, call, is_batch=is_batch)

        await self._let_jobs_run(first for first in lost if first)
        run = await make_run(messages, is_repeat=any(lost), may_crash=again is not None).run()
        while run.crashed_at is not None and again is not None:
            moment = run.crashed_at
            run = await make_run(again(), is_repeat=True, may_crash=True).run()
            # The first run never tried its commit, so a failure of that is not the fault of the repeat.
            if moment == "commit" and not run.has_reached_commit:
                self._note_failures(moment, messages, run.outcomes)

        if run.has_enqueued:
            self._with_jobs.update(_point("acknowledgement", each) for each in messages)

        accepted: list[int] = []
        for position, (message, first, outcome) in enumerate(zip(messages, lost, run.outcomes, strict=True)):
            message.listeners = run.messages[position].listeners
            if isinstance(given, Batch) and isinstance(outcome, Ack) and outcome is not run.answer:
                given.settle(message, outcome)
            if first is not None:
                self._note_failures("acknowledgement", [first], [outcome])
            elif is_accepted(outcome):
                accepted.append(position)

        if not (in_place or is_batch):  # A new batch could mix a repeat with a message that fails.
            self._to_lose.update((messages[each].delivery, messages[each]) for each in accepted)
        elif again is not None and (due := [each for each in accepted if self._strikes(messages[each])]):
            await self._let_jobs_run(messages[each] for each in due)
            copies = again()
            repeat = await make_run([copies[each] for each in due], is_repeat=True, may_crash=False).run()
            self._note_failures("acknowledgement", [messages[each] for each in due], repeat.outcomes)
        if isinstance(run.answer, BaseException):
            raise run.answer
        return run.answer

    async def _let_jobs_run(self, repeated: Iterable[Message[Any]]) -> None:
        """After a real crash, a job has often ended and freed its dedupe key before its message comes again."""
        if any(_point("acknowledgement", each) in self._with_jobs for each in repeated):
            self._waiting_repeats += 1
            try:
                await self._before_repeat.pause(_SHORTEST_SLEEP_SECONDS)
            finally:
                self._waiting_repeats -= 1

    def release_repeats(self) -> bool:
        """Run the repeats that have waited for the due jobs. Return whether there are any."""
        self._before_repeat.end()
        return self._waiting_repeats > 0

    def _strikes(self, message: Message[Any]) -> bool:
        what = "saving the offset" if message.reader else "the acknowledgement"
        return _strikes(self._crashes, "acknowledgement", what, message)

    def _note_failures(self, moment: _Moment, messages: Iterable[Message[Any]], outcomes: Iterable[object]) -> None:
        for message, outcome in zip(messages, outcomes, strict=True):
            if isinstance(outcome, Exception):
                self._crashes.note_problem(_point(moment, message), f"has raised {type(outcome).__name__}: {outcome}")
            elif isinstance(outcome, Ack) and outcome.verdict in _FAILURES:
                self._crashes.note_problem(_point(moment, message), f"has returned {outcome!r}")

    def lose_if_due(self, settlement: Settlement) -> Settlement:
        """Return the settlement that the broker gets."""
        delivery = settlement.delivery
        message = self._to_lose.pop(delivery, None)
        if (stored := _stored(delivery)) is None or settlement.verb is Verb.REQUEUE:
            return settlement
        if stored in self._lost:
            if delivery not in self._redeliveries and not self._crashes.is_over:
                how = "has not reached its handler, as it was refused or could not be decoded"
                self._crashes.note_problem(_point("acknowledgement", self._lost[stored]), how)
        elif message is not None and self._strikes(message):
            self._lost[stored] = message
            stored.deliveries -= 1  # A simulated crash counts towards no delivery limit.
            return Settlement(delivery, Verb.REQUEUE)
        return settlement

    # What the test sees

    def shown_sent(self, sent: Sequence[Sent[Any]]) -> list[Sent[Any]]:
        """Leave out what a repeat has sent under the same id, as its receiver can recognise that."""
        seen = set[tuple[str, str, str]]()
        shown = list[Sent[Any]]()
        for each in sent:
            address = each.envelope.id, each.exchange, each.routing_key
            if address not in seen or each.envelope.id not in self._sent_by_repeats:
                shown.append(each)
            seen.add(address)
        return shown

    def shown_handled(self, log: Log) -> list[Handling[Any]]:
        """Leave out the repeats that were acknowledged like their originals, or have waited for them."""
        sent = Counter(each.envelope.id for each in log.sent)
        sent_twice = sent - Counter(each.envelope.id for each in self.shown_sent(log.sent))
        acknowledged = set[tuple[str, ...]]()
        shown = list[Handling[Any]]()
        for each in log.handled:
            message, outcome = each.message, each.handled.outcome
            point = _point("acknowledgement", message)
            is_repeat = message.delivery in self._redeliveries or message.id in sent_twice
            if not (is_repeat and (outcome == "in_progress" or (outcome == "acked" and point in acknowledged))):
                shown.append(each)
            if outcome == "acked":
                acknowledged.add(point)
        return shown


class LosingAcknowledgements:
    """A transport that does all that `inner` does, but requeues a message in place of its first acknowledgement."""

    def __init__(self, inner: Transport, crashes: MessageCrashes) -> None:
        self._inner = inner
        self._crashes = crashes

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        return await self._inner.settle([self._crashes.lose_if_due(each) for each in batch])


class _Run:
    """One call of a handler. After its crash it can neither send nor commit, and its result does not count."""

    def __init__(
        self,
        crashes: Crashes,
        call: CallHandler,
        messages: list[Message[Any]],
        *,
        is_batch: bool,
        is_repeat: bool,
        may_crash: bool,
    ) -> None:
        self._crashes = crashes
        self._call = call
        self._is_batch = is_batch
        self._may_crash = may_crash
        self.messages = messages
        self.is_repeat = is_repeat
        self.crashed_at: _Moment | None = None
        self.has_reached_commit = False
        self.has_enqueued = False
        self.answer: object = None
        """What the handler has returned or raised."""
        self.outcomes: list[object] = []
        """The answer for each message."""

    async def run(self) -> _Run:
        given = Batch(self.messages) if self._is_batch else self.messages[0]
        was_current: Iterable[object] = IN_BATCH.get() or (CURRENT.get(),)
        current = IN_BATCH.set(given) if isinstance(given, Batch) else CURRENT.set(given)
        try:
            with current, _CURRENT_RUN.set(self), DIRECT_CALL_WATCHER.set(DirectCalls(self._before_direct_call)):
                self.answer = await self._call(given)
        except asyncio.CancelledError, KeyboardInterrupt, GeneratorExit:
            raise
        except BaseException as error:
            self.answer = error
        finally:
            self._may_crash = False
            for message in set(self.messages).difference(was_current):
                message.is_over = True
        self.outcomes = [each for _, each in given.end(self.answer)] if isinstance(given, Batch) else [self.answer]
        return self

    def _before_direct_call(self, kind: str) -> None:
        self.crash_if_due("send", f"the first direct {kind} by the handler", self.messages)
        self.has_enqueued |= kind == "enqueue"

    def crash_if_due(self, moment: _Moment, what: str, messages: Sequence[Message[Any]]) -> None:
        if self.crashed_at is None and self._may_crash:
            struck = [each for each in messages if _strikes(self._crashes, moment, what, each)]
            self.crashed_at = moment if struck else None
        if self.crashed_at is not None:
            raise SimulatedCrash


def _point(moment: _Moment, message: Message[Any]) -> tuple[str, ...]:
    return moment, message.queue, message.reader, message.id


def _strikes(crashes: Crashes, moment: _Moment, what: str, message: Message[Any]) -> bool:
    place = f"{what} of message {message.id} in {message.declared_queue!r}"
    return crashes.strikes(_point(moment, message), place, _RULES[moment])


def _stored(delivery: Delivery) -> QueuedMessage | None:
    return delivery.receipt.message if isinstance(delivery.receipt, DeliveryHandle) else None


def _copier(messages: Sequence[Message[Any]]) -> Callable[[], list[Message[Any]]] | None:
    """Return a function that gives the messages as they are now, which a handler may change. `None`: it cannot."""

    def untouched(message: Message[Any]) -> Message[Any]:
        again = copy(message)
        again.fill(deepcopy(message.payload))
        again.listeners = copy(message.listeners)
        again.delivery = replace(message.delivery, redelivered=not message.reader)
        return again

    # The copies share these dicts, as interceptors read them after the handler.
    states = [(each.state, dict(each.state)) for each in messages]
    try:
        originals = [untouched(each) for each in messages]
    except Exception:
        return None

    def copies() -> list[Message[Any]]:
        for state, before in states:
            state.clear()
            state.update(before)
        return [untouched(each) for each in originals]

    return copies
