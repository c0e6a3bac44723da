"""Tasks: functions that jobs call by name."""

import copy
import inspect
import logging
import re
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, Any, Concatenate, Protocol, cast, overload

from msgspec.structs import replace

from acemq._util.builders import needs_await
from acemq._util.checks import check_count, check_kind, checks_option_names
from acemq._util.guesses import advising
from acemq._util.inspection import is_async, signature_of
from acemq.core.ack import Ack
from acemq.core.clock import Duration
from acemq.core.message import Message
from acemq.engine.dependencies import Injection
from acemq.engine.telemetry import Reporter, one_line
from acemq.engine.telemetry.redaction import spellings_of
from acemq.errors import (
    ConfigurationError,
    DecodeError,
    EncodeError,
    FatalError,
    HandlerTypeError,
    JobRefusedError,
    StoreError,
    TaskDefinitionError,
)
from acemq.jobs.formats.headers import CHILD_HEADER, REDACT_HEADER, check_headers
from acemq.jobs.formats.ids import tracked_job_id
from acemq.jobs.limits import (
    CREATED_BY_LIMIT,
    KEY_LIMIT,
    LONGEST_DELAY,
    check_addable,
    check_due,
    check_expiry,
    check_job_name,
    check_priority,
    check_rate,
    check_span,
    check_text,
    cut,
)
from acemq.jobs.tasks import advice
from acemq.jobs.tasks.arguments import Arguments, has_succeeded, read_untyped
from acemq.jobs.tasks.calls import Call, EnqueueOptions, TaskOptions, check_after, check_tags
from acemq.jobs.tasks.context import CURRENT_JOB, JobContext
from acemq.jobs.tasks.direct_calls import DirectCall
from acemq.jobs.tasks.enqueueing import Enqueuer, JobHandle
from acemq.jobs.tasks.results import ResultCodec, declares_restart, result_type
from acemq.jobs.tasks.signals import KeySignal, holder_of
from acemq.jobs.tasks.store_calls import Outages
from acemq.jobs.values import (
    GROUP_LIMIT,
    Actor,
    Dedupe,
    FetchedJob,
    KeptResult,
    Rate,
)
from acemq.jobs.values.limits import MAX_RATE
lazy from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction

type TrackingHandler = Callable[[Message[Any]], Awaitable[Ack]]

_TRACKING_STEP = "tracking"


class ConfiguredTask[**P, R]:
    """A task with options for its next jobs. It never changes: `options()` returns another one."""

    def __init__(self, name: str, function: Callable[..., Any], defaults: TaskOptions, enqueuer: Enqueuer) -> None:
        self.name = name
        self.defaults = defaults
        self.arguments = Arguments(name, function, enqueuer.runtime.codecs)
        self._function = function
        self._enqueuer = enqueuer
        self._options = EnqueueOptions()

    @checks_option_names(advice.FOR_CALL)
    def options(
        self,
        *,
        delay: Duration | None = None,
        run_at: datetime | None = None,
        priority: int | None = None,
        dedupe: Dedupe | None = None,
        tags: Sequence[str] | None = None,
        created_by: str | None = None,
        queue: str | None = None,
        lock: str | None = None,
        group: str | None = None,
        group_rate: Rate | None = None,
        cost: int | None = None,
        after: Iterable[JobHandle | str | int] | None = None,
        after_end: bool | None = None,
        expires_in: Duration | None = None,
        expires_at: datetime | None = None,
        timeout: Duration | None = None,
        headers: Mapping[str, str | None] | None = None,
    ) -> ConfiguredTask[P, R]:
        """Return the task with these options for the jobs that are enqueued through it.

        `delay` counts from the enqueue, by the store's clock. `run_at` in the past means now. Of jobs with the same
        `dedupe` key, only the first is stored. Options of an earlier call stay, unless this one gives them.

        Jobs with one `lock` run one at a time, in the order of enqueue. A job waits until all jobs in `after` have
        succeeded, or with `after_end` have ended. Name them by handle, by id, or by position in `enqueue_many`.

        The groups of a queue take turns, so the backlog of one `group`, such as a tenant, does not hold up the others.
        `group_rate` replaces that of the task, as for a larger plan. `cost` is how much each start of the job counts
        toward the task's `rate` and `group_rate`, such as its tokens. 0 counts as 1, which is the default.

        No run of a job begins after `expires_at`, or later than `expires_in` after the enqueue: it is dead as
        `expired`. `timeout` replaces that of the task. The handler reads `headers` as `job.headers`.

        An expired job keeps its lock and dedupe key until a worker fetches it. A job whose retry would come too late is
        dead at once. `headers` are at most 32 texts of 1,024 characters. They are stored in clear, so keep secrets out.
        acemq reserves the names `acemq-*`, `x-acemq-*`, `redact`, `correlation-id`, `traceparent` and `tracestate`.
        """
        if after_end is not None:
            check_kind("after_end", after_end, bool)
            if after_end and after is None and not self._options.after:
                raise ConfigurationError("after_end=True names no job to wait for; give after= with it")
        if check_rate(group_rate, "group_rate") is not None and self.defaults.group_rate is None:
            raise ConfigurationError(
                f"task {self.name!r} has no group_rate that a call could replace; give it one, for the smallest plan"
            )
        delay = check_due(delay, run_at)
        expires_in = check_expiry(expires_in, expires_at)
        if dedupe is not None:
            if not isinstance(dedupe, Dedupe):  # pyright: ignore[reportUnnecessaryIsInstance]
                raise ConfigurationError(
                    f"dedupe={dedupe!r} must be a Dedupe, for example Dedupe('a', until=Until.DONE)"
                )
            check_text("dedupe key", dedupe.key, KEY_LIMIT)
            if isinstance(dedupe.until, timedelta):
                check_addable("until", dedupe.until)
        changed = copy.copy(self)
        old = self._options
        if delay is None and run_at is None:
            delay = old.delay
            run_at = old.run_at
        if expires_in is None and expires_at is None:
            expires_in = old.expires_in
            expires_at = old.expires_at
        changed._options = EnqueueOptions(
            delay=delay,
            run_at=run_at,
            priority=old.priority if priority is None else check_priority(priority),
            dedupe=dedupe or old.dedupe,
            tags=old.tags if tags is None else check_tags(tags, self._enqueuer.runtime.limits),
            created_by=old.created_by if created_by is None else check_text("created_by", created_by, CREATED_BY_LIMIT),
            queue=old.queue if queue is None else check_job_name("queue", queue),
            lock=old.lock if lock is None else check_text("lock", lock, KEY_LIMIT),
            group=old.group if group is None else str.__str__(check_text("group", group, GROUP_LIMIT)),
            group_rate=group_rate or old.group_rate,
            cost=old.cost if cost is None else int(check_count("cost", cost, least=0, most=MAX_RATE)) or 1,
            after=old.after if after is None else check_after(after),
            after_end=old.after_end if after_end is None else after_end,
            expires_in=expires_in,
            expires_at=expires_at,
            timeout=old.timeout if timeout is None else check_span("timeout", timeout),
            headers=old.headers if headers is None else check_headers("headers=", headers),
        ).completed()
        if changed._options.timeout is not None:
            _check_timeout(self.name, changed._options.timeout, self.defaults.soft_timeout, ConfigurationError)
        return changed

    # The first overload of each pair is for an `async def`, whose result is what `await` gives.

    @overload
    def call[T](self: ConfiguredTask[P, Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs) -> Call[T]: ...
    @overload
    def call(self, /, *args: P.args, **kwargs: P.kwargs) -> Call[R]: ...
    def call(self, /, *args: P.args, **kwargs: P.kwargs) -> Call:
        """Encode a call, for `enqueue_many`. Nothing runs."""
        if self.defaults.group_rate is not None and self._options.group is None:
            raise JobRefusedError("task", self.name, "has a group_rate, so its calls need a group: options(group=…)")
        try:
            payload, content_type = self._encode(args, kwargs)
        except (TypeError, JobRefusedError) as error:
            job = CURRENT_JOB.get()
            if job is not None and job.task == self.name and declares_restart(self._function):
                raise FatalError(str(error)) from error  # Each retry would call its restart in the same way.
            raise
        return Call(
            task=self.name,
            payload=payload,
            content_type=content_type,
            options=self._options,
            defaults=self.defaults,
        )

    def _encode(self, args: tuple[object, ...], kwargs: Mapping[str, object]) -> tuple[str, str]:
        try:
            arguments = self.arguments.bind(args, kwargs)
        except TypeError as error:
            raise TypeError(f"{error}{_advice_on_options(kwargs.keys() - self.arguments.names)}") from None
        return self.arguments.encode(arguments)

    @overload
    async def enqueue[T](
        self: ConfiguredTask[P, Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> JobHandle[T]: ...
    @overload
    async def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[R]: ...
    @needs_await("enqueue_sync(…)")
    async def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle:
        """Store a call of the task. Returns once the store has committed it."""
        return await self._enqueuer.enqueue(self.call(*args, **kwargs))

    @overload
    def enqueue_sync[T](
        self: ConfiguredTask[P, Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> JobHandle[T]: ...
    @overload
    def enqueue_sync(self, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[R]: ...
    def enqueue_sync(self, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle:
        """Store a call as `enqueue` does, from a function without `async`, in any thread or process.

        A task of Django's `get_jobs()` joins `transaction.atomic()`. Raises `LoopError` in a running event loop.
        """
        self._enqueuer.check_may_block()
        if (of_framework := self._enqueuer.enqueue_of_framework) is not None:
            return of_framework(self, *args, **kwargs)
        return self._enqueuer.enqueue_sync(self.call(*args, **kwargs))

    @overload
    async def enqueue_in[T](
        self: ConfiguredTask[P, Awaitable[T]],
        within: AsyncTransaction,
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> JobHandle[T]: ...
    @overload
    async def enqueue_in(self, within: AsyncTransaction, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[R]: ...
    @needs_await("enqueue_in_sync(…)")
    async def enqueue_in(self, within: AsyncTransaction, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle:
        """Store a call in your own transaction. The job exists once that commits."""
        return (await self._enqueuer.enqueue_in(within, (self.call(*args, **kwargs),), "enqueue_in"))[0]

    @overload
    def enqueue_in_sync[T](
        self: ConfiguredTask[P, Awaitable[T]], within: SyncTransaction, /, *args: P.args, **kwargs: P.kwargs
    ) -> JobHandle[T]: ...
    @overload
    def enqueue_in_sync(self, within: SyncTransaction, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[R]: ...
    def enqueue_in_sync(self, within: SyncTransaction, /, *args: P.args, **kwargs: P.kwargs) -> JobHandle:
        """Enqueue a job in the transaction of a synchronous session. It needs no event loop."""
        return self._enqueuer.enqueue_in_sync(within, (self.call(*args, **kwargs),), "enqueue_in_sync")[0]

    @overload
    def handle[T](self: ConfiguredTask[P, Awaitable[T]], job_id: str) -> JobHandle[T]: ...
    @overload
    def handle(self, job_id: str) -> JobHandle[R]: ...
    def handle(self, job_id: str) -> JobHandle:
        """Return a handle for a job of this task that was enqueued elsewhere. It does not ask the store."""
        return self._enqueuer.handle(job_id, self.name, self._options.queue or self.defaults.queue)

    def __repr__(self) -> str:
        return f"<task {self.name!r}>"

    if not TYPE_CHECKING:
        __getattr__ = advising(advice.TASK_METHODS)


class Task[**P, R](ConfiguredTask[P, R]):
    """A function that jobs call. Call it yourself to test it: that enqueues nothing."""

    def __init__(self, name: str, function: Callable[..., Any], defaults: TaskOptions, enqueuer: Enqueuer) -> None:
        super().__init__(name, function, defaults, enqueuer)
        self.is_async = is_async(function)
        self._job: FetchedJob | None = None
        self.fatal: tuple[type[BaseException], ...] = (FatalError, *defaults.retry.never_for)
        """Errors after which it is not retried."""
        self.check_arguments: Callable[..., None] | None = None
        """Raises for decoded arguments that do not fit a function to which the task only passes them on."""
        idempotency = defaults.idempotency
        self.key_parameters = () if idempotency is None else _key_parameters(name, idempotency.key)
        """Parameters from which its idempotency key is made."""
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TaskDefinitionError(f"task {name!r} is a generator, so a call would run none of it; remove `yield`")
        if defaults.process:
            _check_for_process(name, function)
        elif defaults.soft_timeout is not None:
            raise TaskDefinitionError(
                f"task {name!r}: soft_timeout= needs process=True, as nothing can interrupt a thread; add that, or "
                "call current_job().raise_if_cancelled() in the function, which raises after timeout=. "
                "In an async function, use asyncio.timeout()"
            )
        _check_timeout(name, defaults.timeout, defaults.soft_timeout, TaskDefinitionError)
        for option, names in (("redact=", defaults.redact), ("the idempotency key", self.key_parameters)):
            if unknown := [each for each in names if each not in self.arguments.names]:
                known = ", ".join(self.arguments.names) or "none"
                raise TaskDefinitionError(f"task {name!r}: {option} names {unknown[0]!r}; its parameters are: {known}")
        codecs = enqueuer.runtime.codecs
        try:
            self.result_codec = None if defaults.keep_result is None else ResultCodec(result_type(function), codecs)
        except HandlerTypeError as error:
            raise TaskDefinitionError(f"task {name!r} cannot keep its result: {error}") from error

    def hiding(self, job: FetchedJob) -> Task[P, R]:
        """Return the task as it runs this job: its `report` hides the job's redacted arguments."""
        if not self.defaults.redact and REDACT_HEADER not in job.headers:
            return self
        changed = copy.copy(self)
        changed._job = job
        return changed

    @property
    def report(self) -> Reporter:
        """Shows an error as it may leave the program. It decodes the payload, as a handler may change its arguments."""
        runtime = self._enqueuer.runtime
        if (job := self._job) is None:
            return runtime.report
        try:
            stored = read_untyped(runtime.codecs, job.payload, job.content_type)
        except DecodeError:  # No handler has got these arguments.
            return runtime.report
        names = (*self.defaults.redact, *job.headers.get(REDACT_HEADER, "").split())
        return runtime.report.hiding(spellings_of([stored.get(name) for name in names]))

    def tracking(self) -> TrackingHandler:
        """Return a handler that makes one job of each message, with the payload as the task's one argument.

        It acknowledges the message after the commit. A second delivery makes no second job while the first is kept.
        While the store is away, the message returns after 5 s with the same attempt.

        The store has the payload in plain text, also of an encrypted message, unless `Jobs` has an encrypting codec.
        The job's id is made from the task's name, so `tracked()` does not find earlier messages after a rename.
        """
        if self.defaults.group_rate is not None:
            raise ConfigurationError(
                f"task {self.name!r} has a group_rate, but tracking() gives its jobs no group; "
                "enqueue them in a handler of your own, with options(group=…)"
            )
        return _tracking_handler(self, self._enqueuer)

    @overload
    def tracked[T](self: Task[P, Awaitable[T]], message_id: str) -> JobHandle[T]: ...
    @overload
    def tracked(self, message_id: str) -> JobHandle[R]: ...
    def tracked(self, message_id: str) -> JobHandle:
        """Return a handle for the job of a message. Until `tracking()` has received it, `get()` returns `None`."""
        return self.handle(tracked_job_id(self.name, message_id))

    @overload
    async def find[T](self: Task[P, Awaitable[T]], key: str) -> JobHandle[T] | None: ...
    @overload
    async def find(self, key: str) -> JobHandle[R] | None: ...
    async def find(self, key: str) -> JobHandle | None:
        """Return the job that has this dedupe key, such as an order number, or `None` if the key is free."""
        check_text("dedupe key", key, KEY_LIMIT)
        job_id = await holder_of(await self._enqueuer.runtime.opened(), self.names, key)
        return None if job_id is None else self.handle(job_id)

    @needs_await("signal_sync(…)")
    async def signal(
        self, key: str, name: str, value: object = None, *, id: str, by: str | Actor | None = None
    ) -> bool:
        """Send a signal, as `Jobs.signal` does, to the job that has this dedupe key. `id` is that of the event.

        If the key is free, its newest dead job keeps the signal for a requeue, provided that it has failed. Otherwise
        the call raises `NotWaitingError`, with `is_repeat` if the last job of the key has had this signal.
        """
        runtime = self._enqueuer.runtime
        return await KeySignal(runtime, self.names, key, name, value, id, by).send(runtime)

    def signal_sync(self, key: str, name: str, value: object = None, *, id: str, by: str | Actor | None = None) -> bool:
        """Send a signal by key, from a function without `async`. A task of `get_jobs()` joins Django's `atomic()`."""
        self._enqueuer.check_may_block("signal")
        runtime = self._enqueuer.runtime
        signal = KeySignal(runtime, self.names, key, name, value, id, by)
        if (of_framework := self._enqueuer.signal_of_framework) is not None:
            return of_framework(signal)
        return runtime.write_from_thread(partial(signal.send, runtime))

    @needs_await("signal_in_sync(…)")
    async def signal_in(self, within: AsyncTransaction, key: str, name: str, value: object = None, *, id: str) -> bool:
        """Send a signal by key in your own transaction. It counts once you commit."""
        runtime = self._enqueuer.runtime
        return await KeySignal(runtime, self.names, key, name, value, id).send_in(runtime, within)

    def signal_in_sync(self, within: SyncTransaction, key: str, name: str, value: object = None, *, id: str) -> bool:
        """Send a signal by key in the transaction of a synchronous session or connection."""
        runtime = self._enqueuer.runtime
        return KeySignal(runtime, self.names, key, name, value, id).send_in_sync(runtime, within)

    @cached_property
    def declares_restart(self) -> bool:
        return declares_restart(self._function)

    def with_timeout(self, timeout: timedelta) -> Task[P, R]:
        """Return the task as it runs a job that has a time limit of its own."""
        changed = copy.copy(self)
        changed.defaults = replace(self.defaults, timeout=timeout)
        return changed

    def kept(self, value: object) -> KeptResult | None:
        """Encode a return value, if the task keeps it. Refuses one that a caller could not decode."""
        if self.result_codec is None or self.defaults.keep_result is None:
            return None
        what = f"the result of task {self.name!r}"
        encoded = self.result_codec.encode(value, what, most=self._enqueuer.runtime.max_result)
        self.result_codec.check(encoded, what)
        return KeptResult(encoded, self.defaults.keep_result)

    def keep_of(self, job: FetchedJob) -> timedelta | None:
        """Return how long a job keeps its result. That of a child is deleted with the job."""
        return self.defaults.keep_result or (LONGEST_DELAY if CHILD_HEADER in job.headers else None)

    def kept_by(self, job: FetchedJob, value: object) -> KeptResult | None:
        """`kept`, also for a child without `keep_result`. Its parent may not need the result, so nothing fails."""
        if self.result_codec is not None or value is None or (keep := self.keep_of(job)) is None:
            return self.kept(value)
        what = f"the result of task {self.name!r}"
        try:
            encoded = self.codec_of_result.encode(value, what, most=self._enqueuer.runtime.max_result)
            self.codec_of_result.decode(encoded, what)
        except Exception:  # A class may raise anything while it is encoded.
            _warn_of_lost_result(self.name)
            return None
        return KeptResult(encoded, keep)

    @cached_property
    def codec_of_result(self) -> ResultCodec:
        """`result_codec`, or for a task without `keep_result`, the codec of what its jobs keep for their parents."""
        codecs = self._enqueuer.runtime.codecs
        try:
            return self.result_codec or ResultCodec(result_type(self._function), codecs)
        except HandlerTypeError:
            return ResultCodec(Any, codecs)

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> R:
        function: Callable[..., R] = self._function
        if self.arguments.dependencies is not None:
            return cast("R", self._call_with_dependencies(self.arguments.dependencies, args, kwargs))
        if not self.arguments.takes_context:
            return function(*args, **kwargs)
        context = DirectCall(self, self.arguments.bind(args, kwargs)).context(self._enqueuer.runtime.clock)
        return function(context, *args, **kwargs)

    def _call_with_dependencies(
        self, dependencies: Injection, args: tuple[object, ...], kwargs: Mapping[str, object]
    ) -> object:
        """The caller may give some of the dependencies. The others are called."""
        given = self.arguments.bind_direct(args, kwargs)
        arguments = {name: value for name, value in given.items() if name in self.arguments.names}
        context = DirectCall(self, arguments).context(self._enqueuer.runtime.clock)
        call = partial(self._function, **given)
        first = (context,) if self.arguments.takes_context else ()
        remaining = dependencies.without(given)
        if self.is_async:
            return remaining.run(call, first, [context], has_succeeded)
        return remaining.run_in_thread(call, first, [context], has_succeeded, None)

    @property
    def names(self) -> tuple[str, ...]:
        """The name of the task, followed by its aliases."""
        return (self.name, *self.defaults.aliases)

    @property
    def function(self) -> Callable[..., Any]:
        return self._function


class Register(Protocol):
    """The decorator that `Jobs.task` returns. The function's own parameters stay those of `enqueue`."""

    @overload
    def __call__[**P, R](self, function: Callable[Concatenate[JobContext, P], R], /) -> Task[P, R]: ...
    @overload
    def __call__[**P, R](self, function: Callable[P, R], /) -> Task[P, R]: ...


def _tracking_handler(task: Task[..., Any], enqueuer: Enqueuer) -> TrackingHandler:
    names = task.arguments.names
    runtime = enqueuer.runtime
    if len(names) != 1:
        raise TaskDefinitionError(
            f"task {task.name!r} takes {', '.join(names) or 'no argument'}; "
            "to track messages, give it exactly one parameter for the payload"
        )
    outages = Outages(runtime.store.name, runtime.clock, runtime.report)

    async def track(message: Message[Any]) -> Ack:
        from_message = task.options(created_by=cut(one_line(f"message {message.id}"), CREATED_BY_LIMIT))
        try:
            call = from_message.call(**{names[0]: message.payload})
            await enqueuer.enqueue_as(tracked_job_id(task.name, message.id), call)
        except (EncodeError, JobRefusedError) as error:
            return Ack.reject(error)
        except StoreError as error:  # no fault of the message, so it costs no attempt
            outages.failed(_TRACKING_STEP, error)
            return Ack.in_progress()
        if outages.errors:
            outages.responded(_TRACKING_STEP)
        return Ack.accept()

    return track


@cache
def _warn_of_lost_result(task: str) -> None:
    logging.getLogger("acemq").warning(
        "a result of task %r cannot be stored, so its workflow gets None; return nothing if no workflow reads it, or "
        "give the task keep_result=, which fails such a job with the reason",
        task,
    )


def _advice_on_options(unknown: Iterable[str]) -> str:
    """Return what to write if a keyword that the function lacks is meant as an option of the job."""
    for name in sorted(unknown):
        if name in advice.FOR_CALL:
            return f"; {advice.FOR_CALL[name]}"
        if name in EnqueueOptions.__struct_fields__:
            return f"; for the option of a job, write task.options({name}=…).enqueue(…)"
    return ""


def _check_for_process(task: str, function: Callable[..., Any]) -> None:
    if is_async(function):
        raise TaskDefinitionError(f"task {task!r}: process=True runs a plain function; write `def`, not `async def`")
    if inspect.isfunction(function) and "<" in function.__qualname__:
        raise TaskDefinitionError(
            f"task {task!r}: a child process cannot import {function.__qualname__}; "
            "for process=True, define the function at the top level of a module"
        )
    warn_of_steps_in_process(task, function)


def warn_of_steps_in_process(task: str, function: Callable[..., Any]) -> None:
    """The text of a function does not prove that it makes the call, so only a run is refused."""
    try:
        source = inspect.getsource(function)
    except OSError, TypeError:
        return
    if found := re.search(r"\.((step|sleep|wait_for)_sync)\(", source):
        logging.getLogger("acemq").warning(
            "task %r has process=True and calls %s(), but a child process cannot record steps or waits; "
            "make each step a job of its own with after=, or leave out process=True",
            task,
            found[1],
        )


def _check_timeout(task: str, timeout: timedelta, soft_timeout: timedelta | None, error: type[Exception]) -> None:
    if soft_timeout is not None and soft_timeout >= timeout:
        raise error(
            f"task {task!r} would be killed after {timeout.total_seconds():g} s, and never reach its soft_timeout of "
            f"{soft_timeout.total_seconds():g} s; give a timeout= that is longer than soft_timeout="
        )


def _key_parameters(task: str, key: Callable[..., str]) -> tuple[str, ...]:
    try:
        signature = signature_of(key)
        signature.bind(**signature.parameters)
    except TypeError, ValueError:
        raise TaskDefinitionError(
            f"task {task!r}: key={key!r} must take parameters of the task by name, for example lambda order: order.id"
        ) from None
    return tuple(signature.parameters)
