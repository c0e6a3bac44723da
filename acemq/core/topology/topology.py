"""The topology: exchanges, queues and bindings that belong together, and those that the library adds.

The added ones have the names and arguments of `fixtures/wire/CONTRACT.md`, sections 2, 3 and 6.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from enum import StrEnum
from typing import Literal, Unpack

import msgspec
from msgspec.structs import replace

from acemq._util.builders import builder
from acemq._util.checks import check_count, check_option_types, check_switch
from acemq.core.clock import Duration, optional_duration
from acemq.core.headers import HeaderValue
from acemq.core.known_transports import TRANSPORTS
from acemq.core.topology.names import (
    check_key,
    check_name,
    dead_letter_queue_of,
    lane_queues_of,
    may_be_quorum,
    parked_queue_of,
)
from acemq.core.topology.objects import (
    DEAD_LETTER_EXCHANGE,
    MAX_PARTITIONS,
    NO_NATIVE_ARGUMENTS,
    RETRY_EXCHANGE,
    Binding,
    Declaration,
    Exchange,
    ExchangeKind,
    NativeArguments,
    Queue,
    QueueOptions,
    make_queue,
    make_stream,
)
from acemq.core.topology.plan import Finding, Plan, problem_text
from acemq.core.topology.retry_queues import AT_LEAST_ONCE, retry_queue
from acemq.errors import ConfigurationError, DriftError, TopologyError


class TopologyMode(StrEnum):
    """How a connection declares queues that the library needs: dead-letter queues, retry queues, queues of a pipeline.

    `declare()` has a `mode` of its own.
    """

    CREATE = "create"
    """Create them at the first use."""
    VERIFY = "verify"
    """Look for them at the first use. A missing queue is a `TopologyError` with its name."""
    NONE = "none"
    """Do neither, and assume that they exist."""


# Objects


@builder()
class Topology(msgspec.Struct, frozen=True):
    """Exchanges, queues and bindings to declare. Each method returns a new topology; the order of calls is free."""

    exchanges: tuple[Exchange, ...] = ()
    queues: tuple[Queue, ...] = ()
    bindings: tuple[Binding, ...] = ()

    def exchange(
        self,
        name: str,
        kind: ExchangeKind = "direct",
        *,
        durable: bool = True,
        ordered: bool = False,
        partitions: int | None = None,
        outside_readers: bool = False,
        retention: Duration | None = None,
        external: bool = False,
    ) -> Topology:
        """Add an exchange.

        The options from `partitions` on are for a broker that stores an exchange as a topic, and others ignore them.
        With `outside_readers`, other programs read that topic, so a message without a matching binding is stored, too.
        `retention` is the time for which a new topic keeps each message, read or not. Default: that of the broker.
        With `external`, the name is that of another team's topic. It gets no prefix, and the topic must exist.
        """
        check_name("exchange", name)
        check_option_types({"durable": durable, "ordered": ordered}, QueueOptions)
        if kind not in ("direct", "topic", "fanout"):
            raise ConfigurationError(f"kind={kind!r} of exchange {name!r} must be direct, topic or fanout")
        check_switch("outside_readers", outside_readers)
        check_switch("external", external)
        if partitions is not None:
            check_count("partitions", partitions, most=MAX_PARTITIONS)
        kept = optional_duration("retention", retention)
        added = Exchange(name, kind, durable, ordered, partitions, outside_readers, kept, external)
        return self | Topology(exchanges=(added,))

    def queue(self, name: str, **options: Unpack[QueueOptions]) -> Topology:
        """Add a queue. Its name has at most 255 bytes, or 248 if it is consumed, as `{queue}.parked` must fit.

        With `priorities="lanes"`, `depth`, `purge` and `delete` work on one lane, and `stats` on all three. A consumer
        gives half of its prefetch to the high lane and a quarter to each other, even while a lane is empty.
        """
        return self | Topology(queues=(make_queue(name, **options),))

    def stream(
        self,
        name: str,
        *,
        max_age: Duration | None = None,
        max_bytes: int | None = None,
        segment_bytes: int | None = None,
    ) -> Topology:
        """Add a stream of RabbitMQ: a log that keeps its entries, without a limit by default.

        The broker removes whole segments of `segment_bytes` (its default: 500 MB) beyond `max_age` or `max_bytes`.
        It does so when a new segment begins, so a small stream needs small segments.
        """
        return self | Topology(queues=(make_stream(name, max_age, max_bytes, segment_bytes),))

    def bind(self, queue: str, exchange: str, routing_key: str = "") -> Topology:
        check_key("routing key", routing_key)
        return self | Topology(
            bindings=(Binding(check_name("exchange", exchange), check_name("queue", queue), routing_key),)
        )

    def __or__(self, other: Topology) -> Topology:
        return Topology(
            _distinct(self.exchanges + other.exchanges),
            _distinct(self.queues + other.queues),
            tuple(dict.fromkeys(self.bindings + other.bindings)),
        )

    def describe(self) -> tuple[Declaration, ...]:
        """Declaration of each object on RabbitMQ, with all arguments: exchanges, then queues, then bindings."""
        whole = self.spelled_out()
        return (
            *(Declaration("exchange", e.name, e.kind, e.durable) for e in whole.exchanges),
            *(
                Declaration("queue", q.name, q.type, q.durable, q.exclusive, q.auto_delete, q.arguments())
                for q in whole.queues
            ),
            *(Declaration("binding", b.queue, exchange=b.exchange, routing_key=b.key) for b in whole.bindings),
        )

    def in_lanes(self) -> Topology:
        """The topology with three ordinary queues in place of each queue with priority lanes."""
        lanes = _distinct([lane for queue in self.queues for lane in _lanes(queue)])
        return Topology(self.exchanges, lanes, self.bindings)

    def spelled_out(self) -> Topology:
        """The topology with the queues that `priorities="lanes"`, `dead_letter` and `retry` of its queues add."""
        whole = self.in_lanes()
        parts = [whole]
        for queue in whole.queues:
            if queue.dead_letter:
                parts.append(dead_letter_topology(queue.name))
            if queue.rungs:
                parts.append(retry_topology(queue.name, queue.rungs))
        return with_own_helper_queues(union(parts), whole)

    def __str__(self) -> str:
        """One line for each object of `describe()`."""
        return "\n".join(map(str, self.describe()))

    def validate(self) -> None:
        """Raise one `TopologyError` with all problems that can be found without a broker.

        `declare()` and `plan()` check what depends on the transport.
        """
        problems = tuple(self._problems())
        if problems:
            raise TopologyError(*problems)

    def _problems(self) -> Iterator[str]:
        unnameable = list(_unnameable(self.in_lanes()))
        if unnameable:  # the names of the queues that belong to them are invalid, too
            yield from unnameable
            return
        whole = self.spelled_out()
        yield from _unnameable(whole)
        queues = {q.name for q in whole.queues}
        exchanges = {e.name for e in whole.exchanges}
        for binding in whole.bindings:
            if binding.queue not in queues and not _returns_from_retry(binding):
                yield f"binding of queue {binding.queue!r}: no such queue is described; add .queue({binding.queue!r})"
            if binding.exchange not in exchanges:
                yield (
                    f"binding to exchange {binding.exchange!r}: no such exchange is described; "
                    f"add .exchange({binding.exchange!r})"
                )
        yield from _described_twice("exchange", whole.exchanges)
        # Both are needed: spelled out, a queue with lanes looks like one without, and a queue may have the name of
        # another's lane.
        twice = (*_described_twice("queue", self.queues), *_described_twice("queue", whole.queues))
        yield from dict.fromkeys(twice)
        for queue in self.queues:
            yield from _queue_problems(queue)
        for exchange in self.exchanges:
            if _is_reserved(exchange.name) and exchange not in LIBRARY_TOPOLOGY.exchanges:
                yield f"exchange {exchange.name!r}: names beginning with 'acemq.' belong to the library"


def _queue_problems(queue: Queue) -> Iterator[str]:
    if queue.type == "quorum" and (queue.exclusive or queue.auto_delete or not queue.durable):
        yield f"queue {queue.name!r}: a quorum queue is durable and shared; use type='classic'"
    if queue.type == "stream" and queue != Queue(
        queue.name, "stream", priorities=queue.priorities, native=queue.native
    ):
        yield f"queue {queue.name!r}: a stream has none of the options of a queue; use .stream({queue.name!r})"
    if queue.external and (queue.dead_letter or queue.rungs or queue.exclusive or queue.priorities):
        yield f"queue {queue.name!r}: an external queue belongs to another team; leave out its other options"
    if queue.priorities == "lanes":
        yield from (f"queue {queue.name!r}: {refused}" for refused in _refused_of_lanes(queue))
    elif queue.type != "classic" and queue.priorities:
        yield f"queue {queue.name!r}: priorities need type='classic'"
    for transport, arguments in queue.native.items():
        if transport not in TRANSPORTS:
            yield f"queue {queue.name!r}: native= names no transport {transport!r}; known: {', '.join(TRANSPORTS)}"
        elif transport == "rabbitmq":
            own = replace(queue, native=NO_NATIVE_ARGUMENTS).arguments()
            for argument in own.keys() & arguments.keys():
                yield f"queue {queue.name!r}: native argument {argument!r} is set by an option already"
    if _is_reserved(queue.name) and queue not in LIBRARY_TOPOLOGY.queues:
        yield f"queue {queue.name!r}: names beginning with 'acemq.' belong to the library"


def _lanes(queue: Queue) -> tuple[Queue, ...]:
    if queue.priorities != "lanes":
        return (queue,)
    # The queue itself comes last. A consumer that found it without its high lane would never read the other lanes.
    low, normal, high = lane_queues_of(queue.name)
    return tuple(replace(queue, name=lane, priorities=0) for lane in (low, high, normal))


def _refused_of_lanes(queue: Queue) -> Iterator[str]:
    if queue.exclusive:
        yield "priorities='lanes' with exclusive=True: a queue of a single connection cannot have lanes"
    if queue.ordered:
        yield "priorities='lanes' with ordered=True: between lanes there is no order; choose one of the two"
    if queue.type == "stream":
        yield "priorities='lanes' with type='stream': a stream is read in its order; use type='quorum' or 'classic'"


def check_names(topology: Topology) -> None:
    """Refuse exchanges and queues with a name that is too long or invalid, such as the `.dlq` of a long name."""
    problems = tuple(_unnameable(topology))
    if problems:
        raise TopologyError(*problems)


def _unnameable(topology: Topology) -> Iterator[str]:
    for kind, objects in (("exchange", topology.exchanges), ("queue", topology.queues)):
        for described in objects:
            try:
                check_name(kind, described.name)
            except ConfigurationError as error:
                yield str(error)


def _returns_from_retry(binding: Binding) -> bool:
    """Whether the binding leads from the retry queues back to their queue, which another program may declare."""
    return binding.exchange == RETRY_EXCHANGE and binding.key == binding.queue


def _is_reserved(name: str) -> bool:
    return name.startswith("acemq.")


def _described_twice[Described: (Exchange, Queue), D: (Exchange, Queue)](
    kind: str, objects: Iterable[D]
) -> Iterator[str]:
    seen: dict[str, D] = {}
    for described in objects:
        first = seen.setdefault(described.name, described)
        if first != described:
            yield f"{kind} {described.name!r} is described twice, differently: {_difference(first, described)}"


def _difference(one: Exchange | Queue, other: Exchange | Queue) -> str:
    pairs = ((option, getattr(one, option), getattr(other, option)) for option in one.__struct_fields__)
    return ", ".join(f"{option}={first} and {option}={then}" for option, first, then in pairs if first != then)


def _distinct[Described: (Exchange, Queue), D: (Exchange, Queue)](
    objects: Iterable[D],
) -> tuple[D, ...]:
    """Remove duplicates. Compares only objects of one name: a queue has no hash, and there may be thousands."""
    named: dict[str, list[D]] = {}
    out: list[D] = []
    for described in objects:
        same = named.setdefault(described.name, [])
        if described not in same:
            same.append(described)
            out.append(described)
    return tuple(out)


def union(parts: Sequence[Topology]) -> Topology:
    """Join many topologies. `|` would compare all earlier objects again for each further topology."""
    return Topology(
        _distinct(exchange for part in parts for exchange in part.exchanges),
        _distinct(queue for part in parts for queue in part.queues),
        tuple(dict.fromkeys(binding for part in parts for binding in part.bindings)),
    )


def with_own_helper_queues(whole: Topology, described: Topology) -> Topology:
    """Leave out the classic `.dlq` and `.parked` that the application has described as quorum queues."""
    chosen = {queue.name for queue in described.queues if may_be_quorum(queue.name) and queue.type == "quorum"}
    queues = (queue for queue in whole.queues if queue.name not in chosen or queue != Queue(queue.name, type="classic"))
    return replace(whole, queues=tuple(queues)) if chosen else whole


def merge_latest(before: Topology, then: Topology) -> Topology:
    """Merge two topologies. Of two objects with the same kind and name, the later one counts."""

    def by_name[Described: (Exchange, Queue)](objects: Iterable[Described]) -> tuple[Described, ...]:
        return tuple({described.name: described for described in objects}.values())

    return Topology(
        by_name(before.exchanges + then.exchanges),
        by_name(before.queues + then.queues),
        tuple(dict.fromkeys(before.bindings + then.bindings)),
    )


def without(topology: Topology, kind: Literal["queue", "exchange"], *names: str) -> Topology:
    """The topology without these objects and their bindings."""
    is_queue = kind == "queue"
    return Topology(
        tuple(exchange for exchange in topology.exchanges if is_queue or exchange.name not in names),
        tuple(queue for queue in topology.queues if not is_queue or queue.name not in names),
        tuple(each for each in topology.bindings if (each.queue if is_queue else each.exchange) not in names),
    )


def without_binding(topology: Topology, binding: Binding) -> Topology:
    return Topology(topology.exchanges, topology.queues, tuple(each for each in topology.bindings if each != binding))


# Queues that the library adds


SCHEDULE_EXCHANGE = "acemq.schedule"
SCHEDULE_QUEUE = "acemq.schedule.due"


def _schedule() -> Topology:
    """The scheduler's delay queues (`fixtures/wire/CONTRACT.md`, section 6)."""
    down: NativeArguments = {
        "rabbitmq": {"x-dead-letter-exchange": SCHEDULE_EXCHANGE, "x-dead-letter-routing-key": SCHEDULE_QUEUE}
    }
    lengths = {"1h": 3600, "10m": 600, "1m": 60, "10s": 10, "1s": 1}
    rungs = tuple(
        Queue(f"{SCHEDULE_EXCHANGE}.{rung}", type="classic", ttl=timedelta(seconds=seconds), native=down)
        for rung, seconds in lengths.items()
    )
    queues = (*rungs, Queue(SCHEDULE_QUEUE, type="classic"))
    bindings = tuple(Binding(SCHEDULE_EXCHANGE, queue.name, queue.name) for queue in queues)
    return Topology((Exchange(SCHEDULE_EXCHANGE),), queues, bindings)


SCHEDULER_TOPOLOGY = _schedule()
DUE_QUEUE_TOPOLOGY = Topology(queues=SCHEDULER_TOPOLOGY.queues[-1:])
"""The queue for messages that are due. A broker that can delay messages itself needs only this one, for delays beyond
its longest."""

QUORUM_SUFFIX = ".quorum"
QUORUM_SCHEDULE_QUEUE = SCHEDULE_QUEUE + QUORUM_SUFFIX
_PASS_ON_DUE_AFTER = timedelta(seconds=5)
"""A due message then goes on to the classic control queue, the only one that other libraries and versions read."""


def _forwarding_queue(name: str, ttl: timedelta, exchange: str, key: str, **more: HeaderValue) -> Queue:
    """A quorum queue that keeps each expired message until the next queue has confirmed it."""
    route = {"x-dead-letter-exchange": exchange, "x-dead-letter-routing-key": key}
    return Queue(name, ttl=ttl, native={"rabbitmq": {**route, **AT_LEAST_ONCE, **more}})


def _quorum_schedule() -> Topology:
    """A quorum queue for each of the scheduler's queues. They outlast a node of a cluster."""
    no_limit = {"x-delivery-limit": 1_000_000_000}  # RabbitMQ 3 refuses -1
    queues = (
        _forwarding_queue(QUORUM_SCHEDULE_QUEUE, _PASS_ON_DUE_AFTER, SCHEDULE_EXCHANGE, SCHEDULE_QUEUE, **no_limit),
        *(
            _forwarding_queue(queue.name + QUORUM_SUFFIX, queue.ttl, SCHEDULE_EXCHANGE, QUORUM_SCHEDULE_QUEUE)
            for queue in SCHEDULER_TOPOLOGY.queues
            if queue.ttl is not None
        ),
    )
    bindings = tuple(Binding(SCHEDULE_EXCHANGE, queue.name, queue.name) for queue in queues)
    return Topology(SCHEDULER_TOPOLOGY.exchanges, queues, bindings)


QUORUM_SCHEDULER_TOPOLOGY = _quorum_schedule()
LIBRARY_TOPOLOGY = (
    Topology(exchanges=(Exchange(DEAD_LETTER_EXCHANGE), Exchange(RETRY_EXCHANGE)))
    | SCHEDULER_TOPOLOGY
    | QUORUM_SCHEDULER_TOPOLOGY
)
"""All objects that may have a name beginning with `acemq.`."""


def dead_letter_topology(queue: str, *, exchanges: bool = True) -> Topology:
    """`{queue}.dlq` and `{queue}.parked`, with `exchanges` also their bindings on RabbitMQ; not the queue itself."""
    names = (dead_letter_queue_of(queue), parked_queue_of(queue))
    queues = tuple(Queue(name, type="classic") for name in names)
    if not exchanges:
        return Topology(queues=queues)
    bindings = tuple(Binding(DEAD_LETTER_EXCHANGE, name, name) for name in names)
    return Topology((Exchange(DEAD_LETTER_EXCHANGE),), queues, bindings)


def waiting_queue(target: str) -> Queue:
    """The queue in which messages for a `.dlq` or `.parked` wait while its node is down. The broker forwards them."""
    return _forwarding_queue(f"{target}.waiting", timedelta(seconds=1), "", target)


def retry_topology(queue: str, delays: Iterable[timedelta]) -> Topology:
    """The retry queues for these delays, and the binding that returns their messages to `queue`."""
    waiting = tuple(retry_queue(queue, delay) for delay in delays)
    if not waiting:
        return Topology()
    return Topology((Exchange(RETRY_EXCHANGE),), waiting, (Binding(RETRY_EXCHANGE, queue, queue),))


def check_drift(findings: Sequence[Finding], *, nor_missing: bool = False) -> None:
    """Raise `DriftError` for what differs; with `nor_missing` also for what is missing, by itself a `TopologyError`."""
    drifts = [problem_text(finding) for finding in findings if finding.verdict == "drift"]
    gaps = [problem_text(finding) for finding in findings if nor_missing and finding.verdict == "missing"]
    if drifts:
        raise DriftError(Plan(tuple(findings)), *drifts, *gaps)
    if gaps:
        raise TopologyError(*gaps)
