"""Options of consumers, and their checks."""

from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Any, Literal, TypedDict

from acemq._util.checks import check_option_kinds, check_option_names, check_option_types, check_range
from acemq._util.inspection import check_parameters, check_plain_function
from acemq.codec import AnyCodec
from acemq.core.claims.idempotency import Idempotency, IdempotencyStore
from acemq.core.clock import Duration, check_duration
from acemq.core.headers import HeaderValue
from acemq.core.message import Message
from acemq.core.retry import RetryPolicy, check_retry
from acemq.core.transport import Capabilities
from acemq.engine.consuming.handling.interceptors import ConsumeInterceptor
from acemq.engine.publishing.delays import refusal_of_wait
from acemq.errors import CapabilityError, ConfigurationError

DEFAULT_CONCURRENCY = 10
DEFAULT_MAX_DELIVERIES = 15


class ConsumeOptions(TypedDict, total=False):
    """Options of a consumer. All are optional."""

    concurrency: int
    """Handlers that run at the same time. Default: 10, or `prefetch` if that is given and less."""
    prefetch: int
    """Unacknowledged messages of this consumer. Default: that of the connection, and at least `concurrency`. With
    priority lanes, four times that."""
    retry: RetryPolicy
    """Retry policy. Default: that of the connection."""
    retry_for: Callable[[Message[Any], BaseException], RetryPolicy | None]
    """Function that selects the retry policy for an exception. It returns `None` to keep the policy of the consumer.

    The number of attempts and the age continue to count. acemq does not call it if the handler returns `Ack.retry()`
    without an exception. Add long waits to `retry` with `with_rungs`, or they are spent in the consumer.
    """
    handler_timeout: Duration
    """Time limit of a handler. It is then cancelled and fails with `HandlerTimeoutError`. Default: none."""
    max_deliveries: int | None
    """Deliveries after which a message that crashes its process is dead-lettered. `None`: no limit. Default: 15.

    It needs a queue that counts deliveries. Classic queues of RabbitMQ do not.
    """
    expired: Literal["dead_letter", "drop"]
    """What becomes of a message that expires before its handler starts. Default: `"dead_letter"`."""
    lower_lane_every: int
    """With priority lanes, one message in this many comes from a lower lane, if one waits there. Default: 10."""
    dead_letter_queue_of: str
    """Queue whose `.dlq` and `.parked` take the messages that failed for good. Default: the consumed queue."""
    idempotency: IdempotencyStore | Idempotency
    """Store of the messages that were handled. Their copies are acknowledged without the handler. Default: none."""
    interceptors: Sequence[ConsumeInterceptor]
    """Hooks for each handler. They run after those of the connection."""
    codec: AnyCodec
    """Reads payloads. Default: the codec of the connection."""
    name: str
    """Name of the consumer on the broker. Default: `{origin}/{queue}/{number}`. RabbitMQ adds a number after a
    pause."""
    exclusive: bool
    """Only one consumer of the queue is active, the others are on standby. Default: false."""
    priority: int
    """Priority among the consumers of the queue. RabbitMQ only."""
    declare: bool
    """Declare `.dlq`, `.parked` and retry queues before the consumer starts. Default: true."""
    arguments: Mapping[str, HeaderValue]
    """Arguments for the consumer on the broker. RabbitMQ only."""


_OPTIONS = frozenset(ConsumeOptions.__annotations__)


def check_consume_options(options: ConsumeOptions) -> None:
    """Refuse unknown options, and values of another kind."""
    check_option_names("consume", options, _OPTIONS)
    check_option_types(options, ConsumeOptions)
    check_option_kinds(options)


def check_batch_options(options: ConsumeOptions) -> None:
    if "idempotency" in options:
        raise ConfigurationError("idempotency= claims one message at a time; use consume(), or once() for a batch")


def check_retry_waits(policy: RetryPolicy, can: Capabilities) -> None:
    """Refuse a value that is not a retry policy, and waits that are too long for the broker."""
    check_retry(policy)
    if can.retention is not None:
        longest = max(policy.schedule(), default=timedelta())
        if refusal := refusal_of_wait(longest, can, f"retry= with a wait of {longest}"):
            raise refusal
    if can.requeue_rewrites or can.hold_limit is None or (can.publish_delay and can.requeue_delay):
        return
    rungs = policy.rungs() if can.dead_letter_routes else ()
    most = max(can.hold_limit * 0.9, can.publish_delay or timedelta())
    too_long = [wait for wait in policy.schedule() if wait not in rungs and wait > most]
    if too_long:
        advice = "Wait for less"
        if can.dead_letter_routes:
            advice = "Let whole seconds wait in the broker: wait_in_broker_from()"
        raise CapabilityError(
            can.transport,
            f"holding a delivery for longer than {can.hold_limit}",
            f"retry= with a wait of {too_long[0]} in the consumer",
            advice,
        )


def check_prefetch(prefetch: int) -> int:
    if not 1 <= prefetch <= 65_535:
        raise ConfigurationError(f"prefetch={prefetch} must lie between 1 and 65,535; there is no unlimited prefetch")
    return prefetch


def concurrency_of(options: ConsumeOptions) -> int:
    """Return the number of handlers that run at the same time."""
    return options.get("concurrency", min(DEFAULT_CONCURRENCY, options.get("prefetch", DEFAULT_CONCURRENCY)))


def check_options(options: ConsumeOptions, can: Capabilities, prefetch: int) -> int:
    """Refuse invalid values, and options that this transport lacks. Return the prefetch to use."""
    if "prefetch" in options:
        prefetch = check_prefetch(options["prefetch"])
    concurrency = concurrency_of(options)
    check_range("concurrency", concurrency, 1)
    if "prefetch" in options and prefetch < concurrency:
        raise ConfigurationError(
            f"prefetch={prefetch} keeps {concurrency} handlers from being busy; raise it to {concurrency}"
        )
    limit = check_duration("handler_timeout", options["handler_timeout"]) if "handler_timeout" in options else None
    if limit is not None and can.hold_limit is not None and limit > can.hold_limit * 0.9:
        raise CapabilityError(
            can.transport, f"holding a delivery for longer than {can.hold_limit}", f"handler_timeout={limit}"
        )
    lease = can.lease
    if limit is not None and lease is not None and not lease.renewable and limit >= lease.default:
        raise CapabilityError(can.transport, f"a lease longer than {lease.default}", f"handler_timeout={limit}")
    most = options.get("max_deliveries", DEFAULT_MAX_DELIVERIES)
    if most is not None and most < 1:
        raise ConfigurationError(f"max_deliveries={most} must be 1 or more, or None for no limit")
    if options.get("lower_lane_every", 2) < 2:
        raise ConfigurationError(
            f"lower_lane_every={options.get('lower_lane_every')} must be 2 or more; 1 would leave out the highest lane"
        )
    if options.get("expired", "dead_letter") not in ("dead_letter", "drop"):
        raise ConfigurationError(f"expired={options.get('expired')!r} must be 'dead_letter' or 'drop'")
    if (ask := options.get("retry_for")) is not None:
        check_plain_function("retry_for", ask, "takes the message and the error")
        check_parameters("retry_for", ask, "message", "error")
    if options.get("exclusive") and not can.exclusive:
        raise CapabilityError(can.transport, "exclusive consumers", "exclusive=True")
    if "priority" in options and not can.consumer_priority:
        raise CapabilityError(can.transport, "consumer priorities", f"priority={options['priority']}")
    if "arguments" in options and not can.consumer_arguments:
        raise CapabilityError(can.transport, "consumer arguments", "arguments=")
    return max(prefetch, concurrency)
