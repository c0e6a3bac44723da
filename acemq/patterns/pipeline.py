"""Pipelines: steps that each have a queue, and whose types are checked before anything runs."""

from __future__ import annotations

import asyncio
import inspect
import re
import time
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Generic, TypedDict, TypeVar, Union, Unpack, cast, get_args, get_origin

import msgspec
from msgspec.structs import replace

from acemq._aio import Closable, Opening, described, run_to_end
from acemq._inspection import is_async, signature_of, type_name, without_alias
from acemq._options import check_option_names
from acemq.ack import Ack
from acemq.connection import Connection, runtime_of
from acemq.consuming.annotations import is_assignable, resolve_annotations
from acemq.consuming.consumer import Consumer
from acemq.consuming.options import ConsumeOptions
from acemq.consuming.shutdown import DrainResult
from acemq.envelope import Envelope, new_id
from acemq.errors import ConfigurationError, FatalError, PipelineTypeError, RouteError
from acemq.headers import HeaderValue
from acemq.message import Message, callable_name
from acemq.patterns.routing_slip import Itinerary, ItineraryStop, Route, RoutingSlip, address_of, without_copy_target
from acemq.publishing.options import PublishOptions, with_envelope
from acemq.publishing.producer import Receipt
from acemq.retry import RetryPolicy
from acemq.stores import Idempotency, IdempotencyStore, claim_key, envelope_id, queue_and_id
from acemq.topology import Topology

In = TypeVar("In")
Out = TypeVar("Out", covariant=True)
Next = TypeVar("Next")
T = TypeVar("T")

_NAME = re.compile(r"[A-Za-z0-9_.-]{1,100}")
_MAX_STOPS = 1_000
"""Longest run, as a routing slip may name the same step again and again."""


class SlipForm(StrEnum):
    """Form in which a pipeline writes routing slips. It reads both."""

    DECLARED = "declared"
    ITINERARY = "itinerary"


class StepOptions(TypedDict, total=False):
    """Options of a step. They are those of a consumer, for the queue of the step."""

    concurrency: int
    prefetch: int
    retry: RetryPolicy
    handler_timeout: timedelta
    idempotency: IdempotencyStore | Idempotency
    """Its keys contain the step and the message id, so that one store can serve all steps."""
    takes: type[Any]
    """Payload class. Only for functions without annotations."""


def idempotency_of_step(step: str, idempotency: Idempotency) -> Idempotency:
    """Return options whose keys are `{step}:{id}`, as a message keeps its id in all steps.

    See fixtures/wire/CONTRACT.md section 13.
    """
    key = envelope_id if idempotency.key is queue_and_id else idempotency.key

    def of_this_step(message: Message[Any]) -> str:
        return idempotency_key(step, key(message))

    return replace(idempotency, key=of_this_step)


class PipelineStep(msgspec.Struct, frozen=True):
    name: str
    call: Callable[[Any], Awaitable[Any]] | None
    """`None`: another service runs the step."""
    takes: Any
    """Payload class of the queue."""
    gives: Any
    """Class of the result, without `None`. `None`: the step returns nothing. `Any`: not known."""
    options: ConsumeOptions = msgspec.field(default_factory=ConsumeOptions)


class PipelineCounters(msgspec.Struct, frozen=True):
    """Numbers of the runs of a pipeline that this process has handled."""

    entered: int = 0
    completed: int = 0
    ended_early: int = 0
    failed: int = 0
    """Runs whose message was dead-lettered or parked at a step."""

    @property
    def in_flight(self) -> int:
        """Runs that have not ended. Too low if steps run elsewhere, or after a replay or `resume`: such a run was
        counted as failed, and is counted again when it ends."""
        return max(self.entered - self.completed - self.ended_early - self.failed, 0)


class Pipeline(Generic[In, Out]):
    """Definition of a pipeline. Each method returns a new one; `start` runs it."""

    if not TYPE_CHECKING:
        __await__ = __aenter__ = __aexit__ = described(".start()")

    def __init__(
        self,
        connection: Connection,
        name: str,
        entry: type[In],
        steps: tuple[PipelineStep, ...] = (),
        form: SlipForm = SlipForm.DECLARED,
    ) -> None:
        self.connection, self.name, self.entry, self.steps, self.form = (
            connection,
            check_short_name("pipeline", name),
            entry,
            steps,
            form,
        )

    def step(
        self: Pipeline[In, T | None], name: str, call: Callable[[T], Awaitable[Next]], **options: Unpack[StepOptions]
    ) -> Pipeline[In, Next]:
        """Add a step: a function that takes the result of the step before. If it returns `None`, the run ends early.

        Type checkers refuse a function that does not fit. Here it raises `PipelineTypeError`.
        """
        self._check_new(name)
        check_option_names("step", options, StepOptions.__annotations__)
        annotations = resolve_annotations(call)
        takes, gives = _first_annotation(call, annotations, name), without_alias(annotations.get("return", Any))
        if not is_async(call) and gives is not Any and not _is_awaitable(gives):
            raise ConfigurationError(f"step {name!r}: {callable_name(call)!r} must be `async def`")
        before = self._output_before(name)
        asked = options.get("takes", takes)
        if asked is not None and before is not Any and not is_assignable(before, asked):
            giver = f"{self.steps[-1].name!r} gives" if self.steps else "the pipeline starts with"
            raise PipelineTypeError(
                name,
                type_name(asked),
                type_name(before),
                f"{name!r} takes {type_name(asked)}, but {giver} {type_name(before)}",
            )
        payload: Any = before if before is not Any else asked
        if payload is None or payload is Any:
            raise ConfigurationError(
                f"step {name!r}: its payload class is not known; annotate the function, or pass takes="
            )
        consuming = cast("ConsumeOptions", {option: value for option, value in options.items() if option != "takes"})
        if "idempotency" in consuming:
            consuming["idempotency"] = idempotency_of_step(name, Idempotency.of(consuming["idempotency"]))
        # Made and not opened, to refuse bad options here.
        queue = queue_for(self.name, name)
        runtime_of(self.connection).create_consumer(Consumer, queue, payload, call, consuming).drop()
        return self._with_step(PipelineStep(name, call, payload, _without_none(gives), consuming))

    def elsewhere(self, name: str, gives: type[Next]) -> Pipeline[In, Next]:
        """Add a step that another service runs. Its queue is declared, and not consumed here."""
        self._check_new(name)
        return self._with_step(PipelineStep(name, None, self._output_before(name), gives))

    def writing_slip_as(self, form: SlipForm) -> Pipeline[In, Out]:
        """Set the form in which `send` writes routing slips. Both forms can always be read."""
        return Pipeline(self.connection, self.name, self.entry, self.steps, SlipForm(form))

    def start(self, *, only: Collection[str] | None = None) -> Opening[RunningPipeline[In, Out]]:
        """Declare the queues of all steps, and consume those with a function. `only`: names of the steps to consume.

        If the connection only verifies, everything that is missing gives one `TopologyError`, before any step is
        consumed.
        """
        if not self.steps:
            raise ConfigurationError(f"pipeline {self.name!r} has no steps; add one with .step(name, function)")
        here = [step.name for step in self.steps if step.call is not None]
        unknown = [name for name in only or () if name not in here]
        if unknown:
            raise ConfigurationError(
                f"only= names {unknown[0]!r}; steps with a function are {', '.join(here) or 'none'}"
            )
        running: RunningPipeline[In, Out] = RunningPipeline(self)
        names = here if only is None else only

        async def open_pipeline() -> RunningPipeline[In, Out]:
            await running.open_steps([step for step in self.steps if step.name in names])
            return running

        return Opening(f"pipeline {self.name!r}", open_pipeline, lambda opened: opened.close())

    def topology(self) -> Topology:
        """The queues of all steps, and the exchange over which libraries in other languages address them."""
        whole = Topology().exchange(self.name)
        for step in self.steps:
            queue = queue_for(self.name, step.name)
            whole = whole.queue(queue).bind(queue, self.name, step.name)
        return whole

    def _output_before(self, name: str) -> Any:
        if not self.steps:
            return self.entry
        gives = self.steps[-1].gives
        if gives is None:
            raise PipelineTypeError(
                name, "something", "None", f"{name!r} never runs: {self.steps[-1].name!r} before it returns only None"
            )
        return gives

    def _check_new(self, name: str) -> None:
        check_short_name("step", name)
        if any(step.name == name for step in self.steps):
            raise ConfigurationError(f"pipeline {self.name!r} has a step {name!r} already")

    def _with_step(self, step: PipelineStep) -> Pipeline[In, Any]:
        return Pipeline(self.connection, self.name, self.entry, (*self.steps, step), self.form)


class RunningPipeline(Closable, Generic[In, Out]):
    """A started pipeline: sends messages to it, and consumes the queues of its steps."""

    def __init__(self, described: Pipeline[In, Out]) -> None:
        self.name = described.name
        self.steps = tuple(step.name for step in described.steps)
        self._described, self._runtime = described, runtime_of(described.connection)
        self._consumers: list[Consumer] = []
        self._counters = PipelineCounters()

    @property
    def counters(self) -> PipelineCounters:
        seen = [consumer.counters for consumer in self._consumers]
        return replace(self._counters, failed=sum(c.dead_lettered + c.parked + c.rejected for c in seen))

    def queue_for(self, step: str) -> str:
        if step not in self.steps:
            raise ConfigurationError(f"pipeline {self.name!r} has no step {step!r}; it has {', '.join(self.steps)}")
        return queue_for(self.name, step)

    async def send(
        self, payload: In, *, via: Sequence[str] | None = None, **options: Unpack[PublishOptions]
    ) -> Receipt:
        """Start a run over all steps, or over those of `via` in that order. The first step must take `payload`."""
        if "envelope" in options:
            raise ConfigurationError("envelope= cannot start a new run; use resume() for a message that has one")
        for step in via or ():
            self.queue_for(step)
        slip = start_slip(self.name, self.steps if via is None else via, self._described.form)
        envelope = slip.on(self._runtime.producer.encoder.envelope(self.name, options))
        receipt = await self._publish(slip, payload, envelope, options)
        self._counters = replace(self._counters, entered=self._counters.entered + 1)
        return receipt

    async def resume(self, payload: object, wire_headers: Mapping[str, HeaderValue]) -> Receipt:
        """Continue the run of a message at the step that it had reached, with the same id, attempt 1 and no error.

        `wire_headers`: the message's raw headers. Raises `RouteError`, and publishes nothing, if they have no slip or a
        finished one, or for a step that this pipeline does not have.
        """
        slip = resumed(self.name, self.steps, wire_headers)
        envelope = Envelope.from_headers(
            wire_headers, routing_key=self.name, message_id=None, now=self._runtime.clock.now()
        )
        return await self._publish(slip, payload, envelope.replace(attempt=1, error=None))

    async def depths(self) -> dict[str, int]:
        """Return how many messages wait at each step, as the broker counts them."""
        return {step: (await self._described.connection.depth(self.queue_for(step))).ready for step in self.steps}

    async def close(self, timeout: timedelta | None = None) -> DrainResult:
        """Drain the steps, first to last, within one time limit. A step that uses it up leaves none for the next.

        Cancelling this stops all steps at once.
        """
        budget = self._runtime.time_left() if timeout is None else timeout
        end = time.monotonic() + budget.total_seconds()

        async def drain_in_order() -> DrainResult:
            drained = DrainResult()
            for consumer in self._consumers:
                drained += await consumer.drain(timedelta(seconds=max(end - time.monotonic(), 0)))
            return drained

        def on_cancel() -> None:
            asyncio.gather(*(consumer.drain(timedelta()) for consumer in self._consumers))

        return await run_to_end(drain_in_order(), on_cancel=on_cancel)

    async def open_steps(self, steps: Sequence[PipelineStep]) -> None:
        whole = self._described.topology()
        whole.validate()
        for step in steps:
            whole |= self._runtime.topology.of_consumer(self.queue_for(step.name), step.options.get("retry"))
        await self._runtime.topology.ensure(whole)
        try:
            for step in steps:
                queue, options = self.queue_for(step.name), step.options.copy()
                options["declare"] = False  # declared above, before the first step takes a message
                opening = self._described.connection.consume(queue, step.takes, self._handler_of(step), **options)
                self._consumers.append(await opening)
        except BaseException:
            await self.close(timedelta())
            raise

    def _handler_of(self, step: PipelineStep) -> Callable[[Message[Any]], Awaitable[Ack | None]]:
        async def handle(message: Message[Any]) -> None:
            assert step.call is not None
            slip = Route.from_headers(message.wire_headers)
            check_length(slip)  # checked before the work, like everything that could stop the run afterwards
            self._check_next_stop(slip, step.name)
            answer = step.call(message.payload)
            if not inspect.isawaitable(answer):
                raise FatalError(f"step {step.name!r} returned {type(answer).__name__}, not an awaitable")
            output = await answer
            onward = advanced(slip, step.name, self.name, self.steps, now=self._runtime.clock.now())
            if onward.is_finished:
                self._finish_run(message, step.name, "completed")
            elif output is None:
                self._finish_run(message, step.name, "ended_early")
            else:
                # The result is confirmed and routed first. Returning then acknowledges the input.
                envelope = without_copy_target(message.envelope).replace(attempt=1, error=None)
                await self._publish(onward, output, envelope, internal=True)

        handle.__name__ = step.name
        return handle

    def _check_next_stop(self, slip: RoutingSlip | Itinerary | None, at: str) -> None:
        if self._runtime.allowed_targets.allows_all:
            return
        onward = advanced(slip, at, self.name, self.steps, now=self._runtime.clock.now())
        if not onward.is_finished:
            stop = address(self.name, self.steps, onward)
            if stop.exchange or stop.routing_key not in map(self.queue_for, self.steps):
                self._runtime.allowed_targets.check(stop.exchange, stop.routing_key)

    async def _publish(
        self,
        slip: RoutingSlip | Itinerary,
        payload: object,
        envelope: Envelope,
        options: PublishOptions | None = None,
        *,
        internal: bool = False,
    ) -> Receipt:
        stop = address(self.name, self.steps, slip)
        return await self._runtime.producer.publish(
            stop.exchange, stop.routing_key, payload, with_envelope(slip.on(envelope), options), internal=internal
        )

    def _finish_run(self, message: Message[Any], step: str, outcome: str) -> None:
        self._counters = replace(self._counters, **{outcome: getattr(self._counters, outcome) + 1})
        age = message.age or timedelta()
        self._runtime.telemetry.run_finished(self.name, step, outcome, age.total_seconds())


# How a slip moves through a pipeline (fixtures/wire/CONTRACT.md section 3)


def queue_for(pipeline: str, step: str) -> str:
    return f"{pipeline}.{step}"


def start_slip(pipeline: str, steps: Sequence[str], form: SlipForm) -> RoutingSlip | Itinerary:
    if form is SlipForm.DECLARED:
        return RoutingSlip.start_of(*steps)
    return Itinerary(tuple(ItineraryStop("", queue_for(pipeline, step), step) for step in steps))


def step_of(name: str, pipeline: str, steps: Sequence[str]) -> str | None:
    """Return the step that a name on a slip means: its own, or that of its queue. `None`: a queue elsewhere."""
    if name in steps:
        return name
    within = name.removeprefix(queue_for(pipeline, ""))
    return within if name != within and within in steps else None


def advanced(
    slip: RoutingSlip | Itinerary | None, at: str, pipeline: str, steps: Sequence[str], *, now: datetime
) -> RoutingSlip | Itinerary:
    """Return the slip after the step `at`. A message without one is on the full route, at the step of its queue."""
    match slip:
        case Itinerary():
            return slip.advance(now=now)
        case None:
            return RoutingSlip(tuple(steps), steps.index(at), new_id()).advance()
        case RoutingSlip():
            # The queue shows where the message is. The slip may be wrong.
            route = [step_of(name, pipeline, steps) for name in slip.steps]
            astray = at in route and (slip.is_finished or route[slip.position] != at)
            return (slip.advance_to(route.index(at)) if astray else slip).advance()


def check_length(slip: RoutingSlip | Itinerary | None) -> None:
    match slip:
        case RoutingSlip(is_finished=False, position=position):
            stops = position + 1
        case Itinerary():
            stops = len(slip.done) + len(slip.steps)
        case _:
            return
    if stops > _MAX_STOPS:
        raise RouteError(f"a run ends after {_MAX_STOPS:,} stops, and its routing slip leads further; start a new run")


def address(pipeline: str, steps: Sequence[str], slip: RoutingSlip | Itinerary) -> ItineraryStop:
    """Return the address of the slip's current step: its queue in this pipeline, or the name as it is."""
    stop = address_of(slip)
    step = step_of(stop.name, pipeline, steps) if isinstance(slip, RoutingSlip) else None
    return stop if step is None else ItineraryStop("", queue_for(pipeline, step), stop.name)


def resumed(pipeline: str, steps: Sequence[str], wire_headers: Mapping[str, HeaderValue]) -> RoutingSlip | Itinerary:
    """Return the slip of a message that is to continue. Raises `RouteError` if its step is not in this pipeline."""
    slip = Route.from_headers(wire_headers)
    if slip is None:
        raise RouteError(f"the message has no routing slip; start a new run of {pipeline!r} with send()")
    if address(pipeline, steps, slip).routing_key not in {queue_for(pipeline, step) for step in steps}:
        raise RouteError(f"the message is at {slip.current!r}, which is not a step of {pipeline!r}: {', '.join(steps)}")
    return slip


def idempotency_key(step: str, identity: str) -> str:
    """Return the claim key. It names the step, as a message keeps its id between steps.

    See fixtures/wire/CONTRACT.md section 13.
    """
    return claim_key(step, identity)


def check_short_name(kind: str, name: str) -> str:
    if not isinstance(name, str) or not _NAME.fullmatch(name):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"{kind} {name!r} must have 1 to 100 letters, digits, '-', '_' or '.'")
    return name


# Types


def _first_annotation(call: Any, annotations: Mapping[str, Any], step: str) -> Any:
    if not callable(call):
        raise ConfigurationError(f"step {step!r}: {call!r} is not a function")
    try:
        signature = signature_of(call)
        signature.bind(None)
    except (TypeError, ValueError) as error:
        raise ConfigurationError(
            f"step {step!r}: {callable_name(call)!r} must take one argument, the payload: {error}"
        ) from None
    return annotations.get(next(iter(signature.parameters)))


def _without_none(gives: Any) -> Any:
    if gives is type(None) or gives is None:
        return None
    if get_origin(gives) is None:
        return gives
    rest = [kind for kind in get_args(gives) if kind is not type(None)]
    if len(rest) == len(get_args(gives)) or type(None) not in get_args(gives):
        return gives
    return Union[tuple(rest)]  # noqa: UP007 - made at run time


def _is_awaitable(kind: Any) -> bool:
    origin = get_origin(kind) or kind
    return isinstance(origin, type) and issubclass(origin, Awaitable)
