"""Diagnostics: events that an operator should know about. They go to `on_diagnostic` and to the log."""

import copy
import logging
from collections.abc import Callable, Collection
from functools import partial
from typing import Literal

import msgspec

from acemq._util.aio import report
from acemq.engine.telemetry.logs import Tracebacks, one_line, own_traceback, text_of, traceback_text
from acemq.engine.telemetry.redaction import redacted_error, redacted_text, without_text

log = logging.getLogger("acemq")


type Level = Literal["info", "warning", "error"]


class Diagnostic(msgspec.Struct, frozen=True):
    """An event that an operator should know about. `attempt` is 0 if it does not concern one."""

    name: str
    level: Level
    message: str
    queue: str | None = None
    destination: str | None = None
    message_id: str | None = None
    attempt: int = 0
    failure: BaseException | None = None
    task: str | None = None
    """The task of a dead job."""
    reason: str | None = None
    """The `DeadReason` of a dead job."""


MOVE_FAILED = "acemq.move.failed"
DEAD_LETTERED = "acemq.message.dead.lettered"
AWAITING_BUILD = "acemq.build.awaited"
PARKED = "acemq.message.parked"
RETRIED = "acemq.message.retried"
RUNG_MISSING = "acemq.retry.rung.missing"
CONNECTION_LOST = "acemq.connection.lost"
CONNECTION_RECOVERED = "acemq.connection.recovered"
DECLARE_FAILED = "acemq.declare.failed"
QUEUE_LOST = "acemq.queue.lost"
CONSUMER_LOST = "acemq.consumer.lost"
SETTLE_STALE = "acemq.settle.stale"
HANDLER_STUCK = "acemq.handler.stuck"
WORKER_ENDED = "acemq.worker.ended"
CONSUMER_STALLED = "acemq.consumer.stalled"
LOOP_BLOCKED = "acemq.loop.blocked"
INTERCEPTOR_FAILED = "acemq.interceptor.failed"
REPLAY_STOPPED = "acemq.replay.stopped"
PARTITION_HALTED = "acemq.partition.halted"
KEY_HELD = "acemq.partition.key.held"
KEY_MISPLACED = "acemq.partition.key.misplaced"
OWNER_CHANGED = "acemq.partition.owner.changed"
READER_STOPPED = "acemq.stream.reader.stopped"
OFFSET_GONE = "acemq.stream.offset.gone"
OFFSET_NOT_SAVED = "acemq.stream.offset.unsaved"
REPLY_UNDELIVERED = "acemq.reply.undelivered"
SAGA_COMPENSATING = "acemq.saga.compensating"
SAGA_UNRESOLVED = "acemq.saga.unresolved"
SCHEDULE_FOREIGN = "acemq.schedule.foreign.message"
LEASE_LOST = "acemq.lease.lost"
IDEMPOTENCY_DERIVED = "acemq.idempotency.derived"
IDEMPOTENCY_FAILED = "acemq.idempotency.failed"
IDEMPOTENCY_WAITING = "acemq.idempotency.waiting"
PAYLOAD_STORE_FAILED = "acemq.payload.store.failed"
REGISTRY_FAILED = "acemq.schema.registry.failed"
OUTBOX_RETIRED = "acemq.outbox.retired"
OUTBOX_RETRYING = "acemq.outbox.retrying"
OUTBOX_FAILED = "acemq.outbox.failed"
JOB_DEAD = "acemq.job.dead"
JOB_ABANDONED = "acemq.job.abandoned"
JOB_FAILED_AFTER_COMMIT = "acemq.job.failed.after.commit"
JOB_STOP_IGNORED = "acemq.job.stop.ignored"
JOB_SIGNAL_UNREAD = "acemq.job.signal.unread"
JOB_WAIT_STALLED = "acemq.job.wait.stalled"
JOB_LEFT_RUNNING = "acemq.job.left.running"
JOB_STORE_UNAVAILABLE = "acemq.job.store.unavailable"
JOB_RETRYING = "acemq.job.retrying"
JOB_LEASE_LOST = "acemq.job.lease.lost"
JOB_CONFLICT = "acemq.job.conflict"
JOB_LOOP_BLOCKED = "acemq.job.loop.blocked"
JOB_RECOVERED = "acemq.job.recovered"
JOB_BREAKER = "acemq.job.breaker"
JOB_GIVEN_BACK = "acemq.job.given.back"
JOB_SCHEDULE_MISSED = "acemq.job.schedule.missed"
JOB_SCHEDULE_SKIPPED = "acemq.job.schedule.skipped"
JOB_SCHEDULE_STALLED = "acemq.job.schedule.stalled"
JOB_WORKER_STARTED = "acemq.job.worker.started"
JOB_WORKER_STOPPED = "acemq.job.worker.stopped"

_LEVELS = {"info": logging.INFO, "warning": logging.WARNING, "error": logging.ERROR}


class Reporter:
    """Hands diagnostics to the application's sink and to the logger `acemq`. A sink that raises is ignored."""

    def __init__(self, sink: Callable[[Diagnostic], None] | None = None, *, error_text: bool | None = None) -> None:
        """`error_text`: whether diagnostics and log have the text of the program's exceptions, or only their class.

        `None`: they have it, but the broker does not get it for an encrypted message.
        """
        self._sink = sink
        self.error_text = error_text is None or error_text
        self.tells_broker_all = bool(error_text)
        self._hidden: Collection[str] = ()
        self._tracebacks = Tracebacks()
        self._reported: set[tuple[str, str | None]] = set()

    def __call__(self, diagnostic: Diagnostic) -> None:
        self.log(diagnostic)
        self.tell(diagnostic)

    def once_for_queue(self, diagnostic: Diagnostic) -> None:
        """Report only the first diagnostic with this name and queue. A queue may have many consumers."""
        subject = diagnostic.name, diagnostic.queue
        if subject not in self._reported:
            self._reported.add(subject)
            self(diagnostic)

    def hiding(self, texts: Collection[str]) -> Reporter:
        """Return a reporter that also removes these texts from errors."""
        changed = copy.copy(self)
        changed._hidden = texts
        return changed

    def shown_text(self, text: str) -> str:
        """The text without its secrets."""
        return redacted_text(text, self._hidden)

    def named(self, error: BaseException) -> str:
        """Class of an exception of the program, with its text if `error_text` is set."""
        text = self.shown_text(text_of(error)) if self.error_text else ""
        return f"{type(error).__name__}: {text}" if text else type(error).__name__

    def shown(self, error: BaseException) -> BaseException:
        """The exception without its secrets, and without any text unless `error_text` is set."""
        return redacted_error(error, self._hidden) if self.error_text else without_text(error)

    def log(self, diagnostic: Diagnostic, *, quietly: bool = False) -> None:
        """Write to the log only, from any thread. `quietly`: at level DEBUG."""
        level = logging.DEBUG if quietly else _LEVELS[diagnostic.level]
        if not log.isEnabledFor(level):
            return
        path, line, function, _ = log.findCaller()
        record = log.makeRecord(
            *(log.name, level, path, line, f"{diagnostic.name}: %s%s"),  # error trackers group by the template
            (one_line(diagnostic.message), one_line(_facts(diagnostic))),
            None,
            function,
            {"acemq": diagnostic},
        )
        if diagnostic.failure is not None and not quietly:
            self._attach(record, diagnostic.name, diagnostic.failure)
        log.handle(record)

    def _attach(self, record: logging.LogRecord, name: str, failure: BaseException) -> None:
        """Error trackers read `exc_info`. A formatter prints `exc_text` as it is, so that repeats stay short."""
        if (trace := self._tracebacks.new(name, failure)) is not None:
            record.exc_info = (type(failure), failure, trace)
            record.exc_text = traceback_text(failure, trace)
        elif record.levelno >= logging.ERROR and (trace := own_traceback(failure)) is not None:
            record.exc_info = (type(failure), failure, trace)
            record.exc_text = "  (traceback as before)"

    def tell(self, diagnostic: Diagnostic) -> None:
        """Call `on_diagnostic` only."""
        if self._sink is not None:
            report(partial(self._call, self._sink, diagnostic))

    def _call(self, sink: Callable[[Diagnostic], None], diagnostic: Diagnostic) -> None:
        try:
            sink(diagnostic)
        except Exception:
            log.exception("the on_diagnostic sink raised")


def _facts(diagnostic: Diagnostic) -> str:
    """Queue, message id, attempt and error of a diagnostic, with the names that `LogContext` uses."""
    facts: dict[str, object] = {
        "queue": diagnostic.queue,
        "message_id": diagnostic.message_id,
        "attempt": diagnostic.attempt,
        "error": None if diagnostic.failure is None else type(diagnostic.failure).__name__,
    }
    known = " ".join(f"{name}={fact}" for name, fact in facts.items() if fact)
    return f" [{known}]" if known else ""
