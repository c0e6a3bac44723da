"""Everything that acemq raises.

AcemqError
├── ConfigurationError (ValueError)     a bad argument; nothing was done
│   ├── MissingExtraError (ImportError)  a driver is not installed           .extra
│   ├── CapabilityError                 this transport cannot do that        .transport .capability .option
│   ├── SecurityError                   credentials or TLS cannot be used    .setting
│   ├── TopologyError                   objects that cannot be declared      .problems
│   │   └── DriftError                  the broker has other arguments       .plan
│   ├── HandlerTypeError (TypeError)    a handler or payload class of the wrong shape
│   ├── NotAwaitedError (also FatalError)  a call that lacks its `await`
│   ├── PipelineTypeError (TypeError)   two neighbouring steps do not fit    .step .takes .gives
│   ├── PartitionCountError             keys would move to other partitions  .name .wanted .found
│   ├── TaskDefinitionError             a function that cannot be a task
│   ├── JobRefusedError                 a value beyond the limits of jobs    .field .value .rule
│   │   └── ChangedArgumentError (also EncodeError)  it would arrive changed
│   ├── ScheduleError                   a wrong CRON expression or zone      .expression .position
│   ├── ScheduleConflictError           changed without a higher version     .schedule .version
│   ├── NodeIdRequiredError             a schedule per node, and no node     .schedule
│   └── WrongDatabaseError              a transaction on another database
├── ConnectionFailedError               no server could be reached           .hosts .last
│   └── AuthenticationError             the server refused the credentials
├── ClosedError                         closed, or opened or settled twice
├── LoopError (RuntimeError)            used from another event loop or thread
├── PublishError                        .exchange .routing_key .message_id .outcome .code
│   ├── PublishRefusedError             nothing was written: safe to send again
│   │   ├── BlockedError                the broker takes no publishes now    .reason
│   │   ├── PublishingPausedError       the application has paused publishing
│   │   └── MessageTooLargeError        over the transport's limit           .size .limit
│   ├── UnroutableError                 confirmed, but no queue took it      .reason
│   ├── PublishFailedError              the broker may have it               .nacked
│   │   └── ReplayError                 a replay stopped at this message     .result
│   └── BatchPublishError               some of a batch did not get through  .results .confirmed .failed .safe_to_resend
│       └── BatchEncodeError (also FatalError)  one of its results is an EncodeError
├── CodecError
│   ├── EncodeError (also FatalError)   a payload that cannot be written
│   ├── PayloadStoreError               a store could not be reached; tried again
│   │   └── SchemaRegistryError         the same for the schema registry
│   └── DecodeError (also FatalError)   a body that cannot be read           .content_type
│       └── DecryptError                it cannot be decrypted               .key_id
├── SchemaNotFoundError                 the registry has no such schema      .subject .id
├── FatalError                          never retried; handlers may raise it
│   ├── WaitTimeoutError (TimeoutError)  no signal came within the limit     .name
│   ├── RouteError                      a routing slip that cannot be followed
│   ├── StreamRetryError                a handler of a stream asked for another delivery
│   └── IdempotencyConflictError        one key, two different messages      .key
├── HandlerTimeoutError (TimeoutError)  a handler that ran over its limit    .after
├── RequestTimeoutError (TimeoutError)  no reply came within the limit       .message_id .after
├── ResponderError                      the reply says that it failed        .reason
├── JobError
│   ├── UnknownTaskError                this program has no such task        .task
│   ├── UnknownQueueError               no job and no worker has used it     .queue
│   ├── UnknownScheduleError            the store has no such schedule       .schedule
│   ├── ScheduleBusyError               its earlier job has not ended        .schedule .job_id
│   ├── StaleRevisionError              changed by another caller since      .seen .found
│   ├── JobFailedError                  the job is dead, and has no result   .job_id .reason
│   ├── NotWaitingError                 a signal that comes too late         .job_id .name .is_repeat
│   ├── ChildDiedError                  the process of a job has crashed     .signal .exit_code
│   ├── UnreadableResultError (also FatalError)  a stored result does not decode
│   └── ThrottledError                  handlers raise it: try again then    .retry_after
├── StoreError
│   ├── StoreUnavailableError           the job store did not do it          .transient .job_ids
│   ├── StoreFullError                  no room for another job              .limit
│   └── SchemaMissingError              tables are missing or too old
└── LeaseLostError                      another worker has taken the claim   .what .token

JobStoppedError (BaseException)         the job is to stop: raised in it     .reason
└── SoftTimeoutError                    its soft_timeout has passed

A transport raises `TransportError`s (`acemq.transport`), which the library translates into these.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from signal import Signals
from typing import Any
lazy from decimal import Decimal

lazy from acemq.core.topology.plan import Plan

__all__ = [
    "AcemqError",
    "AuthenticationError",
    "BatchEncodeError",
    "BatchPublishError",
    "BlockedError",
    "CapabilityError",
    "ChangedArgumentError",
    "ChildDiedError",
    "ClosedError",
    "CodecError",
    "ConfigurationError",
    "ConnectionFailedError",
    "DecodeError",
    "DecryptError",
    "DriftError",
    "EncodeError",
    "FatalError",
    "HandlerTimeoutError",
    "HandlerTypeError",
    "IdempotencyConflictError",
    "JobError",
    "JobFailedError",
    "JobRefusedError",
    "JobStoppedError",
    "LeaseLostError",
    "LoopError",
    "MessageTooLargeError",
    "MissingExtraError",
    "NodeIdRequiredError",
    "NotAwaitedError",
    "NotWaitingError",
    "PartitionCountError",
    "PayloadStoreError",
    "PipelineTypeError",
    "PublishError",
    "PublishFailedError",
    "PublishRefusedError",
    "PublishingPausedError",
    "ReplayError",
    "RequestTimeoutError",
    "ResponderError",
    "RouteError",
    "ScheduleBusyError",
    "ScheduleConflictError",
    "ScheduleError",
    "SchemaMissingError",
    "SchemaNotFoundError",
    "SchemaRegistryError",
    "SecurityError",
    "SoftTimeoutError",
    "StaleRevisionError",
    "StoreError",
    "StoreFullError",
    "StoreUnavailableError",
    "StreamRetryError",
    "TaskDefinitionError",
    "ThrottledError",
    "TopologyError",
    "UnknownQueueError",
    "UnknownScheduleError",
    "UnknownTaskError",
    "UnreadableResultError",
    "UnroutableError",
    "WaitTimeoutError",
    "WrongDatabaseError",
]


class AcemqError(Exception):
    """Base of all errors of acemq. Details are attributes, and the text ends with advice."""

    def __reduce__(self) -> tuple[Any, ...]:
        # By default, unpickling calls __init__ with `args` only, and keyword arguments would be missing.
        return _revive, (type(self), self.args, self.__dict__)


def _revive(kind: type[BaseException], args: tuple[Any, ...], facts: dict[str, Any]) -> BaseException:
    error = kind.__new__(kind, *args)
    error.args = args
    error.__dict__.update(facts)
    return error


class ConfigurationError(AcemqError, ValueError):
    """An invalid argument, found before any I/O."""


class MissingExtraError(ConfigurationError, ImportError):
    """A required driver is not installed. As an `ImportError`, it is passed over by tools that read all modules."""

    def __init__(self, what: str, extra: str) -> None:
        self.extra = extra
        super().__init__(f'{what} needs an extra that is not installed. Install it: pip install "acemq[{extra}]"')


class CapabilityError(ConfigurationError):
    """The transport lacks a capability that an option needs, and acemq cannot replace it.

    Leave the option out, or use a transport that has it. The manual's "Conformance report" compares them.
    """

    def __init__(self, transport: str, capability: str, option: str, advice: str = "") -> None:
        self.transport = transport
        self.capability = capability
        self.option = option
        super().__init__(
            f"{option} needs {capability}, which {transport} does not have{'. ' if advice else ''}{advice}"
        )


class SecurityError(ConfigurationError):
    """Credentials are not available, or a certificate is missing, unreadable or not trusted.

    `setting` names the setting to correct: `credentials`, `tls` or a field of `Tls`. The text never has a secret.
    """

    def __init__(self, text: str, *, setting: str) -> None:
        self.setting = setting
        super().__init__(text)


class TopologyError(ConfigurationError):
    """The topology has contradictions, or the broker lacks objects of it.

    `acemq topology plan` shows what is missing, and `acemq topology apply` declares it. For a missing table, run `acemq
    tables create`.
    """

    def __init__(self, *problems: str, advice: str = "") -> None:
        self.problems = problems
        super().__init__(f"{'; '.join(problems)}{'. ' if advice else ''}{advice}")


class DriftError(TopologyError):
    """The broker has an object with this name but other arguments. Nothing was declared.

    Describe the object as it is, or change it. See "Change or remove a queue" in the manual.
    """

    def __init__(self, plan: Plan, *problems: str) -> None:
        self.plan = plan
        super().__init__(*problems)


class HandlerTypeError(ConfigurationError, TypeError):
    """The handler does not fit the payload class, or bodies cannot be decoded into that class."""


class PipelineTypeError(ConfigurationError, TypeError):
    """A pipeline step does not take the payload class of the step before it."""

    def __init__(self, step: str, takes: str, gives: str, text: str) -> None:
        self.step = step
        self.takes = takes
        self.gives = gives
        super().__init__(text)


class PartitionCountError(ConfigurationError):
    """The ordered queue exists with another number of partitions. A change would break the order of its messages.

    Use the existing number of partitions or a queue with a new name, or change the number. See "Change the number of
    partitions" in the manual.
    """

    def __init__(self, text: str, *, name: str, wanted: int, found: int) -> None:
        self.name = name
        self.wanted = wanted
        self.found = found
        super().__init__(text)


class TaskDefinitionError(ConfigurationError):
    """The function cannot be a task, or another task has its name."""


class JobRefusedError(ConfigurationError):
    """A value of a job is beyond the limits. Nothing was stored."""

    def __init__(self, field: str, value: object, rule: str) -> None:
        self.field = field
        self.value = value
        self.rule = rule
        shown = repr(value)
        super().__init__(f"{field} {shown if len(shown) <= 100 else shown[:97] + '…'} {rule}")


class ScheduleError(ConfigurationError):
    """A CRON expression or its time zone is wrong. `position` is the wrong character, counted from 1, or `None`."""

    def __init__(self, text: str, *, expression: str, position: int | None = None) -> None:
        self.expression = expression
        self.position = position
        super().__init__(text)


class ScheduleConflictError(ConfigurationError):
    """The declaration of a schedule has changed, and its version has not.

    Raise the `version` of the schedule, and start the worker again.
    """

    def __init__(self, schedule: str, version: int) -> None:
        self.schedule = schedule
        self.version = version
        super().__init__(
            f"schedule {schedule!r} is stored with another declaration of version {version}; "
            f"to replace it, declare it with version={version + 1}"
        )


class NodeIdRequiredError(ConfigurationError):
    """A schedule runs on each node, and this program has no node name.

    Set `ACEMQ_NODE` to a stable name of this machine.
    """

    def __init__(self, schedule: str) -> None:
        self.schedule = schedule
        super().__init__(
            f"schedule {schedule!r} runs per node, and no node is named; "
            "give Jobs(node=…) or ACEMQ_NODE a name that stays the same over restarts"
        )


class WrongDatabaseError(ConfigurationError):
    """The caller's transaction is on another database than the job store.

    Use the same engine for the transaction and the job store.
    """


class ConnectionFailedError(AcemqError):
    """No usable server could be reached within the time limit.

    `acemq doctor` shows at which point the connection fails. In a publish, the same reasons stand behind the colon of a
    `PublishError`.
    """

    def __init__(self, text: str, *, hosts: Sequence[str] = (), last: str | None = None) -> None:
        self.hosts = tuple(hosts)
        self.last = last
        super().__init__(text)


class AuthenticationError(ConnectionFailedError):
    """The server refused the credentials, or the user lacks a permission.

    The manual's page "Security" lists the rights that acemq needs.
    """


class ClosedError(AcemqError):
    """The object is closed, or was opened or settled twice.

    Use the object inside its `async with` block, and settle each message once.
    """


class LoopError(AcemqError, RuntimeError):
    """The connection was used from another event loop than the one that opened it.

    A connection works only in the event loop and the process that opened it. Open one for each.
    """


class PublishError(AcemqError):
    """The message was not published. `outcome` is its value in the metrics.

    `error.outcome` is `refused`, `unroutable` or `failed`. "When a publish fails" in the manual says whether you can
    send the message again.
    """

    outcome = "failed"

    def __init__(
        self, text: str, *, exchange: str = "", routing_key: str = "", message_id: str = "", code: int | None = None
    ) -> None:
        self.exchange = exchange
        self.routing_key = routing_key
        self.message_id = message_id
        self.code = code
        super().__init__(text)


class PublishRefusedError(PublishError):
    """Nothing was written. You can publish the message again without creating a second copy."""

    outcome = "refused"


class BlockedError(PublishRefusedError):
    """The broker does not accept publishes at the moment, for the given reason. Consuming continues.

    See "Memory or disk alarm" on the manual's page "Troubleshooting".
    """

    def __init__(self, text: str, *, reason: str, **where: Any) -> None:
        self.reason = reason
        super().__init__(text, **where)


class PublishingPausedError(PublishRefusedError):
    """The program has called `pause_publishing()`, and not yet `resume_publishing()`."""


class MessageTooLargeError(PublishRefusedError):
    """The encoded message, headers included, is over the limit.

    Keep the payload in a store, with a `ClaimCheckCodec`.
    """

    def __init__(self, text: str, *, size: int, limit: int, **where: Any) -> None:
        self.size = size
        self.limit = limit
        super().__init__(text, **where)


class UnroutableError(PublishError):
    """The broker confirmed the message, but no queue took it. Correct the topology, then publish it again."""

    outcome = "unroutable"

    def __init__(self, text: str, *, reason: str = "", **where: Any) -> None:
        self.reason = reason
        super().__init__(text, **where)


class PublishFailedError(PublishError):
    """The message may have been stored. If you publish it again, use the same `message_id` and idempotent consumers."""

    def __init__(self, text: str, *, nacked: bool = False, **where: Any) -> None:
        self.nacked = nacked
        super().__init__(text, **where)


class ReplayError(PublishFailedError):
    """A replay stopped because it could not publish a copy, or has left messages that need force. They stay.

    Repair the target queue and run the replay again, or check the reason and pass `force=True`.
    """

    def __init__(self, text: str, *, result: Any, **where: Any) -> None:
        self.result = result
        super().__init__(text, **where)


class BatchPublishError(PublishError):
    """Some messages of a batch did not get through; a batch is not atomic.

    `results` holds a receipt or an error for each message, in the order of the payloads.
    """

    def __init__(self, results: Sequence[Any]) -> None:
        self.results = list(results)
        failures = [error for error in self.results if isinstance(error, Exception)]
        self.failed = len(failures)
        self.confirmed = len(self.results) - self.failed
        # An interceptor may have raised an error of its own before the publish; nothing was written then, either.
        self.safe_to_resend = all(getattr(error, "outcome", "refused") == "refused" for error in failures)
        advice = "the failed ones may be sent again safely" if self.safe_to_resend else "some may be there already"
        super().__init__(
            f"{self.failed} of {len(self.results)} messages were not published; {advice}. First: {failures[0]}"
        )


class CodecError(AcemqError):
    """A payload cannot be encoded, or a body cannot be decoded."""


class PayloadStoreError(CodecError):
    """The store that keeps large payloads could not be reached. Nothing was sent; a delivery uses up no attempt."""

    outcome = "refused"


class SchemaRegistryError(PayloadStoreError):
    """The schema registry could not be reached. Nothing was sent; a delivery is repeated, and uses up no attempt.

    Check the database and the table of the registry, then send again.
    """


class SchemaNotFoundError(AcemqError):
    """The schema registry has no schema with this `id`, or none of this `subject`.

    Senders and receivers must use the same registry.
    """

    def __init__(self, *, subject: str | None = None, id: int | None = None) -> None:
        self.subject = subject
        self.id = id
        wanted = f"with id {id}" if subject is None else f"of subject {subject!r}"
        super().__init__(f"the schema registry has no schema {wanted}")


class FatalError(AcemqError):
    """An error that a retry cannot resolve. If a handler raises it, the message is dead-lettered at once."""


class EncodeError(CodecError, FatalError):
    """The payload cannot be encoded, or would arrive changed. Nothing was sent.

    A handler, task or step that raises it is not retried, because that would repeat its earlier effects. Change the
    value, the payload class or the codec.
    """

    outcome = "refused"


class BatchEncodeError(BatchPublishError, FatalError):
    """A payload of a batch was refused with an `EncodeError`. A retry would send the other ones again."""


class ChangedArgumentError(JobRefusedError, EncodeError):
    """An argument, or the value of a signal, would not arrive at its task as it was given. Nothing was stored."""


class NotAwaitedError(ConfigurationError, FatalError):
    """A statement lacks its `await`, and has done nothing. A retry would only repeat the work before it."""


class DecodeError(CodecError, FatalError):
    """The body cannot be decoded into the payload class. The message is parked with its body unchanged.

    Correct the class or the sender, then replay the message.
    """

    def __init__(self, text: str, *, content_type: str | None = None) -> None:
        self.content_type = content_type
        super().__init__(text)


class DecryptError(DecodeError):
    """The body cannot be decrypted with the keys of the keyring. `key_id` is the key id that it names, if any.

    Add the key that the text names, then replay the message.
    """

    def __init__(self, text: str, *, key_id: str | None = None, content_type: str | None = None) -> None:
        self.key_id = key_id
        super().__init__(text, content_type=content_type)


class RouteError(FatalError):
    """The routing slip is missing, finished or malformed, or leads to no queue; or a target is not allowed.

    Correct the program that wrote the routing slip.
    """


class StreamRetryError(FatalError):
    """The handler of a stream returned `Ack.retry()`, `Ack.in_progress()` or `Ack.release()`, which a log cannot do.

    Raise an exception in the handler instead, and give the reader `retry=`.
    """


class IdempotencyConflictError(FatalError):
    """An idempotency store or an outbox knows this key or id with another body: two different messages have one id.

    Correct the sender. If the second message is only a repeat, catch the error of the outbox and go on.
    """

    def __init__(self, key: str, *, text: str | None = None) -> None:
        self.key = key
        super().__init__(
            text or f"idempotency key {key!r} is known with another body; its sender gives one id to two messages"
        )


class HandlerTimeoutError(AcemqError, TimeoutError):
    """The handler ran longer than its `handler_timeout`."""

    def __init__(self, after: timedelta) -> None:
        self.after = after
        super().__init__(f"timed out after {after.total_seconds():g} s")


class RequestTimeoutError(AcemqError, TimeoutError):
    """No reply came within the time limit. The work may have been done all the same."""

    def __init__(self, text: str, *, message_id: str, after: timedelta) -> None:
        self.message_id = message_id
        self.after = after
        super().__init__(text)


class ResponderError(AcemqError):
    """The responder replied that it failed. The request is in its dead-letter queue.

    `is_in_doubt`: it may have done the work, as after a crash or its time limit.
    """

    def __init__(self, reason: str, *, is_in_doubt: bool = False) -> None:
        self.reason = reason
        self.is_in_doubt = is_in_doubt
        super().__init__(f"the responder failed: {reason}")


class LeaseLostError(AcemqError):
    """The idempotency claim expired while the handler ran, and another worker took it. The work may be done twice.

    Give the store a longer `lease=`.
    """

    def __init__(self, what: str, token: int) -> None:
        self.what = what
        self.token = token
        super().__init__(f"the claim of {what} (fencing token {token}) expired and was taken over; use a longer lease=")


class JobError(AcemqError):
    """A job cannot do, or be given, what was asked.

    If a child process could not load the task or call `on_child_start`, the function has not run, and the job is
    retried by its policy. In a workflow, the text names the step or wait to correct.
    """


class UnknownTaskError(JobError):
    """This program has no task with that name.

    Import the module that defines the task, or add the name to `aliases=` of the renamed task.
    """

    def __init__(self, task: str) -> None:
        self.task = task
        super().__init__(f"there is no task {task!r} in this program; register it, or add the name to aliases=")


class UnknownQueueError(JobError):
    """No job and no worker has ever used the queue."""

    def __init__(self, queue: str) -> None:
        self.queue = queue
        super().__init__(f"there is no queue {queue!r}; the first job or worker creates it")


class UnknownScheduleError(JobError):
    """The store has no schedule with that name.

    Check the name, or start a worker that declares the schedule.
    """

    def __init__(self, schedule: str) -> None:
        self.schedule = schedule
        super().__init__(f"there is no schedule {schedule!r}; the first worker that declares it stores it")


class ScheduleBusyError(JobError):
    """A schedule without overlap was triggered while one of its jobs had not ended, or for a time that has a job.

    Wait for the earlier job, or trigger with `--force`.
    """

    def __init__(self, schedule: str, job_id: str, *, scheduled_for: object = None) -> None:
        self.schedule = schedule
        self.job_id = job_id
        why = "has not ended; wait for it" if scheduled_for is None else f"was made for {scheduled_for}; look at it"
        super().__init__(f"job {job_id} of schedule {schedule!r} {why}, or force a second run")


class StaleRevisionError(JobError):
    """The object was changed after the caller had read it. `found` is `None` if it is gone or can no longer change.

    Read the job or the queue again.
    """

    def __init__(self, what: str, *, seen: int, found: int | None) -> None:
        self.what = what
        self.seen = seen
        self.found = found
        now = "it cannot be changed any more" if found is None else f"it has revision {found} now"
        super().__init__(f"{what} was changed after revision {seen}: {now}; read it again")


class JobFailedError(JobError):
    """The job whose result was asked for is dead. `reason` is its `DeadReason`."""

    def __init__(self, job_id: str, reason: str, last_error: str | None = None) -> None:
        self.job_id = job_id
        self.reason = reason
        detail = f": {last_error}" if last_error else ""
        super().__init__(f"job {job_id} is dead ({reason}){detail}; it has no result unless it is requeued")


class NotWaitingError(JobError):
    """No wait can take a signal: its job is unknown or has ended, or the wait has timed out. Nothing was stored.

    A job that has failed, as in an outage, does not raise this error. It keeps the signal for its requeue.

    `is_repeat`: the job had a signal of this name before its end. A dead job may not have read it.

    Unless the error has `is_repeat`, handle the event without the job, for example by a refund.
    """

    def __init__(self, job_id: str, name: str, why: str, *, is_repeat: bool = False) -> None:
        self.job_id = job_id
        self.name = name
        self.is_repeat = is_repeat
        super().__init__(f"signal {name!r} is refused, as job {job_id} {why}")


class WaitTimeoutError(FatalError, TimeoutError):
    """A wait has reached its timeout. If the handler does not catch this, the job is dead, and a requeue waits anew.

    Catch `TimeoutError` around `wait_for` to continue without the signal.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        super().__init__(f"wait {name!r} has reached its timeout; catch this error to continue")


class ChildDiedError(JobError):
    """The child process of a task with `process=True` has ended during a job.

    The job is retried only with `retry_after_crash=True`.
    `signal` is a name such as `"SIGSEGV"`, or `None` if it has exited. After a signal, `exit_code` is negative.
    """

    def __init__(self, pid: int, status: int) -> None:
        names = {each.value: each.name for each in Signals}
        self.signal = names.get(-status, f"signal {-status}") if status < 0 else None
        self.exit_code = status
        if self.signal is None:
            how = f"has exited with code {status}; look for its last output on standard error"
        elif self.signal == "SIGKILL":
            how = "was killed by SIGKILL; the system does that when memory runs out, so check its limit"
        else:
            how = f"was killed by {self.signal}; after a crash, standard error shows the place"
        super().__init__(f"child process {pid} {how}")


class UnreadableResultError(JobError, FatalError):
    """The result of a job or step does not decode. In a handler, it makes the job dead with the reason `unreadable`.

    Correct the return annotation of the function, then requeue the job.
    """


class JobStoppedError(BaseException):
    """The job is to stop. `raise_if_cancelled()` and steps raise it, and `except Exception` does not catch it."""

    def __init__(self, reason: str) -> None:
        self.reason = reason
        super().__init__(f"the job is to stop: {reason}")

    def __reduce__(self) -> tuple[Any, ...]:
        return _revive, (type(self), self.args, self.__dict__)


class SoftTimeoutError(JobStoppedError):
    """Raised in the function of a task at its `soft_timeout`. The function may catch it, clean up and return."""

    def __init__(self) -> None:
        super().__init__("timeout")
        self.args = ("the function has run longer than its soft_timeout",)


class ThrottledError(JobError):
    """A handler raises it when another service limits its rate. The job or message waits at least `retry_after`.

    Pass the header `Retry-After` as it comes: seconds, a date, or `None`. Without a usable value, the failure is still
    throttled, and the wait is that of the retry policy.
    """

    def __init__(
        self, text: str = "", *, retry_after: timedelta | float | Decimal | datetime | str | None = None
    ) -> None:
        # The value comes from the other service, so none is refused.
        if isinstance(retry_after, int | float) and not isinstance(retry_after, bool):
            with suppress(OverflowError, ValueError):
                retry_after = timedelta(seconds=retry_after)
        self.retry_after = retry_after
        advice = "" if retry_after is None else f"; try again after {retry_after}"
        super().__init__(text or f"throttled{advice}")


class StoreError(AcemqError):
    """A store of jobs or of offsets failed."""


class StoreUnavailableError(StoreError):
    """The store did not respond, or refused. With `job_ids`, these may have been stored: `jobs.get(id)` tells."""

    def __init__(self, text: str, *, transient: bool = True, job_ids: Sequence[str] = ()) -> None:
        self.transient = transient
        self.job_ids = tuple(job_ids)
        super().__init__(text)


class StoreFullError(StoreError):
    """The store has as many unfinished jobs as it may have. Nothing was stored.

    Start more workers, or enqueue later.
    """

    def __init__(self, limit: int) -> None:
        self.limit = limit
        super().__init__(f"the store already has {limit:,} unfinished jobs, its limit; enqueue again later")


class SchemaMissingError(StoreError):
    """Tables of the job store are missing or of another version. The text has the command that makes them."""
