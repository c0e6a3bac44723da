"""The telemetry of jobs. Without an OpenTelemetry SDK, no metric, span or trace header is computed."""

from collections import Counter
from collections.abc import Callable, Container, Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext
from functools import lru_cache

import msgspec
from opentelemetry import metrics, trace
from opentelemetry.context import Context
from opentelemetry.metrics import MeterProvider, Observation
from opentelemetry.trace import Link, Span, SpanKind

from acemq.core.message import current_message
from acemq.engine.telemetry import JOB_DEAD, Diagnostic
from acemq.engine.telemetry.diagnostics import Level, Reporter
from acemq.engine.telemetry.help_texts import HELP_TEXTS
from acemq.engine.telemetry.instruments import LONG_DURATION_BUCKETS, LimitedNames, operation
from acemq.engine.telemetry.logs import CORRELATION
from acemq.engine.telemetry.meter import SERIES_CACHE_SIZE, BufferedMeter, Instrument, PerProvider, Record
from acemq.engine.telemetry.spans import SCOPE, headers_of, is_sdk, span_context_in, span_of_block, within_span
from acemq.jobs.stores.deaths import Death
from acemq.jobs.tasks.context import CURRENT_JOB
from acemq.jobs.values import DeadReason, FetchedJob

# The tags of metrics have at most this many names. Further ones count as `other`.
MAX_QUEUES = 100
MAX_TASKS = 500

COUNTERS = (
    "enqueued",
    "duplicate",
    "run",
    "dead",
    "conflict",
    "recovered",
    "breaker",
    "idempotency",
    "heartbeat.failed",
    "lease.lost",
    "abandoned",
    "tick",
)
_ENQUEUE = {"messaging.system": "acemq_jobs", **operation("publish", "send")}
_RUN = {"messaging.system": "acemq_jobs", **operation("process", "process")}


class WorkerGauges(msgspec.Struct, frozen=True):
    """Values of one worker. Reading them needs no I/O, and works in the thread of any exporter."""

    concurrency: int
    running: Mapping[str, int]
    lag: Mapping[str, float]


class _Gauges:
    """The gauges of all workers in this process, as an SDK keeps only the first callback of a gauge."""

    def __init__(self, provider: MeterProvider) -> None:
        self.workers: dict[str, Callable[[], WorkerGauges]] = {}
        meter = provider.get_meter(SCOPE)
        for name, read, unit in (
            ("acemq.job.concurrency", self._concurrency, ""),
            ("acemq.job.running", self._running, ""),
            ("acemq.job.lag", self._lag, "s"),
        ):
            meter.create_observable_gauge(name, [read], unit, HELP_TEXTS[name])

    def _concurrency(self, _: object) -> Iterator[Observation]:
        return (Observation(read().concurrency, {"worker": worker}) for worker, read in self.workers.copy().items())

    def _running(self, _: object) -> Iterator[Observation]:
        running = Counter[str]()
        for read in self.workers.copy().values():
            running.update(read().running)
        return (Observation(count, {"queue": queue}) for queue, count in running.items())

    def _lag(self, _: object) -> Iterator[Observation]:
        workers = [read() for read in self.workers.copy().values()]
        lag = {queue: 0.0 for each in workers for queue in each.running}  # the store may not know a queue yet
        lag.update(pair for each in workers for pair in each.lag.items())
        return (Observation(lag[queue], {"queue": queue}) for queue in sorted(lag, key=lag.__getitem__)[-MAX_QUEUES:])


_gauges = PerProvider(_Gauges)


class JobTelemetry:
    """The instruments of one `Jobs`. Ask `metering` and `tracing` before computing anything for them."""

    def __init__(self) -> None:
        self.tracing = self.metering = self._has_begun = False
        self.workers: dict[str, Callable[[], WorkerGauges]] = {}
        """The functions that the gauges read, by the id of a worker."""
        self._limited = {
            "queue": LimitedNames(MAX_QUEUES),
            "task": LimitedNames(MAX_TASKS),
            "schedule": LimitedNames(MAX_TASKS),
        }
        self._series = lru_cache(SERIES_CACHE_SIZE)(self._find_series)

    def begin(self) -> None:
        """Look for an SDK, and create the instruments."""
        tracer_provider = trace.get_tracer_provider()
        meter_provider = metrics.get_meter_provider()
        self._tracer = tracer_provider.get_tracer(SCOPE)
        meter = BufferedMeter.of(meter_provider)
        self._counters = {name: meter.create_counter(f"acemq.job.{name}.total") for name in COUNTERS}
        self._duration = meter.create_histogram("acemq.job.run.duration", "s", buckets=LONG_DURATION_BUCKETS)
        self._wait = meter.create_histogram("acemq.job.wait.duration", "s", buckets=LONG_DURATION_BUCKETS)
        self.tracing = is_sdk(tracer_provider)
        self.metering = is_sdk(meter_provider)
        self._has_begun = True
        if self.metering:
            self.workers = _gauges(meter_provider).workers

    def worker_started(self, worker: str, read: Callable[[], WorkerGauges]) -> None:
        """Include a worker in the gauges, and begin the series that alerts read at 0. Empty tags are not known yet."""
        self.workers[worker] = read
        for queue in read().running:
            tags = {"queue": self._limited["queue"](None, queue), "task": ""}
            self._counters["dead"].add(0, {**tags, "reason": DeadReason.EXHAUSTED.value})
            for outcome in ("succeeded", "retried"):
                self._counters["run"].add(0, {**tags, "outcome": outcome})
        self._counters["recovered"].add(0, {"outcome": "retried"})
        self._counters["tick"].add(0, {"schedule": "", "outcome": "missed"})

    def enqueue_span(self, task: str, queue: str, report: Reporter) -> AbstractContextManager[object]:
        """Return the span around an enqueue."""
        if not self._has_begun:  # a synchronous program never opens the store
            self.begin()
        if not self.tracing:
            return nullcontext()
        attributes = {**_ENQUEUE, "messaging.destination.name": queue}
        span = self._tracer.start_span(f"{task} enqueue", kind=SpanKind.PRODUCER, attributes=attributes)
        return span_of_block(span, report) if span.is_recording() else within_span(span)

    def headers(self) -> Mapping[str, str]:
        """Return the headers of a job that is enqueued here: its trace, and the correlation id of what enqueues it."""
        headers: dict[str, str] = {}
        job = CURRENT_JOB.get()
        message = current_message()
        if job is not None:
            headers[CORRELATION] = job.headers.get(CORRELATION, job.id)
        elif message is not None:
            headers[CORRELATION] = message.envelope.correlation_id
        if self.tracing:
            headers.update(headers_of(trace.get_current_span()))
        return headers

    def run_span(self, job: FetchedJob) -> Span:
        """Open the span of a run, linked to the span that enqueued the job."""
        enqueued_in = span_context_in(job.headers)
        return self._tracer.start_span(
            f"{job.task} run",
            context=Context(),
            kind=SpanKind.CONSUMER,
            links=[Link(enqueued_in)] if enqueued_in.is_valid else [],
            attributes={**_RUN, "messaging.destination.name": job.queue, "messaging.message.id": job.job.id},
        )

    def count(self, counter: str, amount: int = 1, **tags: str) -> None:
        if self.metering:
            self._series(self._counters[counter], **tags)(amount)

    def enqueued(self, queue: str, task: str, *, is_new: bool) -> None:
        self.count("enqueued" if is_new else "duplicate", queue=queue, task=task)

    def started(self, queue: str, task: str, waited: float) -> None:
        self._series(self._wait, queue=queue, task=task)(max(waited, 0.0))

    def ended(self, queue: str, task: str, outcome: str, seconds: float) -> None:
        self._series(self._counters["run"], queue=queue, task=task, outcome=outcome)(1)
        self._series(self._duration, queue=queue, task=task, outcome=outcome)(seconds)

    def _find_series(self, instrument: Instrument, **tags: str) -> Record:
        limited = {tag: self._limited[tag](None, name) for tag, name in tags.items() if tag in self._limited}
        return instrument.series(tags | limited)


# Reports of dead jobs, whether their own run or the store has decided that


def error_line(error_type: str | None, text: str | None) -> str:
    """Return a stored error with its class, as in `KeyError: 'id'`. An error without a text is stored as its class."""
    return ": ".join(dict.fromkeys(filter(None, (error_type, text))))


class DeathReports:
    """Hands each death to the log, `on_diagnostic` and the metrics, and keeps a summary for the health."""

    def __init__(self, tasks: Container[str], report: Reporter, telemetry: JobTelemetry) -> None:
        self.tasks = tasks
        self._report = report
        self._telemetry = telemetry
        self.count = 0
        self.summary = ""
        """Empty until a job has died."""

    def report(self, death: Death, error: BaseException | None = None, *, ends_run: bool = False) -> None:
        """A cancellation is no failure. It counts in the metric only if a worker has ended a run for it."""
        job = death.job
        reason = death.reason
        is_cancelled = reason is DeadReason.CANCELLED
        self.count += 1
        cause = reason if error is None else f"{reason}, {type(error).__name__}"
        self.summary = f"{self.count:,} reported by this process; the last is {job.id} of {death.task} ({cause})"
        if ends_run or not is_cancelled:
            self._telemetry.count("dead", queue=death.queue, task=death.task, reason=reason.value)
        text = (
            f"the job is dead, {reason}: {death.error or reason.meaning}; next step: {reason.next_step} "
            f"[task={death.task} fence={job.fence}]"
        )
        level: Level = "info" if is_cancelled or reason is DeadReason.COMPENSATED else "error"
        facts = death.queue, None, job.id, death.attempt, error
        self._report(Diagnostic(JOB_DEAD, level, text, *facts, task=death.task, reason=reason.value))
