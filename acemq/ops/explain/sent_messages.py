"""The queues that each message reaches: one, those of its subscribers, or those of its steps. No I/O."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime
from itertools import groupby
from typing import Literal

import msgspec

from acemq.core.claims.keys import claim_key
from acemq.core.routes import RoutingSlip, Slip, addresses_of, name_of_visit, readable_slip
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.receivers import Receivers
from acemq.patterns.routing_slip import interop_hop_id


class QueueVisit(msgspec.Struct, kw_only=True, eq=False):
    """One message in one queue."""

    name: str
    queue: str
    """The name with which the program has declared it."""
    id: str
    rows: list[MessageRow] = []
    repeat: str = ""
    """See `name_of_visit`."""

    @property
    def claim_key(self) -> str:
        return claim_key(self.queue + self.repeat, self.id)

    @property
    def type(self) -> str | None:
        return next((each.type for each in self.rows if each.type), None)

    @property
    def failed_row(self) -> MessageRow | None:
        """The row whose failure is shown. A held key stops the work now, even if an earlier skip has left a letter."""
        failed = (each for each in self.rows if each.source != "outbox")
        return max(failed, key=lambda each: each.source == "ordered queue", default=None)


class SentMessage(msgspec.Struct, kw_only=True, eq=False):
    """One send, and its visits."""

    kind: Literal["message", "event", "run"]
    name: str
    id: str
    rows: Sequence[MessageRow]
    visits: list[QueueVisit]
    is_pipeline: bool = False
    """False for a run along a routing slip of the program's own."""

    @property
    def first_seen(self) -> datetime | None:
        return self.rows[0].first_seen if self.rows else None


def sent_messages_of(rows: Sequence[MessageRow], receivers: Receivers) -> list[SentMessage]:
    """Return the messages in the order of their first rows."""
    runs = defaultdict[object, list[tuple[MessageRow, Slip]]](list)
    others = defaultdict[str, list[MessageRow]](list)
    for row in rows:
        if (slip := readable_slip(row.headers)) is None or not _is_at_current_step(row, slip):
            others[row.id].append(row)
        else:
            runs[_run_of(row, slip)].append((row, slip))
    messages = [_run(each, receivers) for each in runs.values()]
    steps = {(visit.queue, visit.id): (message, visit) for message in messages for visit in message.visits}
    for id, of_id in others.items():
        rest = list[MessageRow]()
        for row in of_id:
            # A message that was sent to the queue of a step gets its slip only there. A halt has no headers at all.
            message, visit = steps.get((receivers.declared_name(row.queue, row.headers), id), (None, None))
            if message is None or visit is None or row.exchange:
                rest.append(row)
            else:
                visit.rows.append(row)
                message.rows = [*message.rows, row]
        messages += _sends(id, rest, receivers)
    places = {row: place for place, row in enumerate(rows)}
    return sorted(messages, key=lambda message: min(places[each] for each in message.rows))


def add_claimed_visit(messages: list[SentMessage], id: str, queue: str, receivers: Receivers) -> None:
    """Add the visit of a message that only its claim proves."""
    visit = QueueVisit(name=queue, queue=queue, id=id)
    if (event := next((each for each in messages if each.kind == "event" and each.id == id), None)) is None:
        messages.append(_sent_to(visit, receivers))
    else:
        visit.rows = [each for each in event.rows if each.exchange]
        event.visits.append(visit)


def _sent_to(first: QueueVisit, receivers: Receivers) -> SentMessage:
    """Return a message without a slip. In the queue of a step, it is a run with the later steps of the `App`."""
    pipeline, queues = receivers.steps_from(first.queue) or ("", ())
    if len(queues) < 2:
        return SentMessage(kind="message", name=first.name, id=first.id, rows=first.rows, visits=[first])
    visits = [QueueVisit(name=each.removeprefix(f"{pipeline}."), queue=each, id=first.id) for each in queues]
    visits[0].rows = first.rows
    return SentMessage(kind="run", name=pipeline, id=first.id, rows=first.rows, visits=visits, is_pipeline=True)


def _sends(id: str, rows: Sequence[MessageRow], receivers: Receivers) -> list[SentMessage]:
    """Return the sends of one id without a route. Each row in a queue belongs to its event, if there is one."""
    by_queue = defaultdict[str, list[MessageRow]](list)
    for row in rows:
        if not row.exchange:
            by_queue[receivers.declared_name(row.queue, row.headers)].append(row)
    if (sent := next((each for each in rows if each.exchange), None)) is None:
        visits = [QueueVisit(name=queue, queue=queue, id=id, rows=each) for queue, each in by_queue.items()]
        return [_sent_to(each, receivers) for each in visits]
    bound = receivers.bound_to(sent.exchange, sent.queue) if sent.is_published else []
    visits = [
        QueueVisit(name=queue, queue=queue, id=id, rows=[sent, *by_queue.get(queue, ())])
        for queue in dict.fromkeys((*bound, *by_queue))
    ]
    return [SentMessage(kind="event", name=f"{sent.exchange} {sent.queue}".strip(), id=id, rows=rows, visits=visits)]


def _is_at_current_step(row: MessageRow, slip: Slip) -> bool:
    """A handler may pass an envelope with its slip on to any other queue. That message is no step of the run."""
    if slip.is_finished:
        return False
    exchange, key = addresses_of(slip)[slip.position]
    has_left_exchange = bool(exchange) and row.source != "outbox"
    return (row.exchange, row.queue) == (exchange, key) or has_left_exchange or _pipeline_of(row, slip) is not None


def _pipeline_of(row: MessageRow, slip: Slip) -> str | None:
    """Return the name of the pipeline in which the message is at a step."""
    step = slip.current if isinstance(slip, RoutingSlip) else slip.steps[0].name
    if row.exchange:
        return row.exchange if isinstance(slip, RoutingSlip) and row.queue == step else None
    pipeline = row.queue.removesuffix(f".{step}")
    return None if pipeline == row.queue else pipeline


def _run_of(row: MessageRow, slip: Slip) -> object:
    """With `interop`, each hop has a new id. A slip that names queues may be reused, so its id names no run."""
    if isinstance(slip, RoutingSlip) and slip.run_id and _pipeline_of(row, slip):
        return slip.run_id
    return row.id, tuple(addresses_of(slip))


def _run(found: Sequence[tuple[MessageRow, Slip]], receivers: Receivers) -> SentMessage:
    found = sorted(found, key=lambda each: each[1].position)
    at_position = {at: [row for row, _ in group] for at, group in groupby(found, lambda each: each[1].position)}
    known, slip = found[0]
    pipeline = next(filter(None, (_pipeline_of(*each) for each in found)), None)
    is_interop = pipeline is not None and any(row.exchange or row.id != known.id for row, _ in found)
    addresses = addresses_of(slip)
    visits = list[QueueVisit]()
    id = known.id
    for position, (exchange, key) in enumerate(addresses):
        if isinstance(slip, RoutingSlip):
            name, queue = key, key if pipeline is None else f"{pipeline}.{key}"
        else:
            name = (*slip.done, *slip.steps)[position].label
            queue = next(iter(receivers.bound_to(exchange, key)), name) if exchange else key
        if rows := at_position.get(position, []):
            known = rows[-1]
            id = known.id
        elif is_interop and position > slip.position:
            id = interop_hop_id(id, pipeline or "", key)
        repeat = name_of_visit(addresses, position, known.headers)
        visits.append(QueueVisit(name=name, queue=receivers.declared_name(queue), id=id, rows=rows, repeat=repeat))
    rows = [row for row, _ in found]
    name = pipeline or "routing slip"
    return SentMessage(kind="run", name=name, id=rows[0].id, rows=rows, visits=visits, is_pipeline=pipeline is not None)
