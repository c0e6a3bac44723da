"""The memory broker, which writes each copy and each delivery of a message into the history, and has streams."""

import asyncio
import itertools
import re

from acemq.core.headers import STREAM_OFFSET
from acemq.core.topology import Queue
from acemq.core.transport import LostBy, Published, PublishResult, TimedOut
from acemq.transports.memory import MemoryBroker
from tests.simulation.history import Copy, Delivery

_PAYLOAD = re.compile(rb"\w+/\d+( \w+)*")


def payload_in(body):
    """Return the words of the payload in a body, or none if the message is one of acemq's own."""
    found = _PAYLOAD.search(body)
    return found[0].decode().split() if found else []


class ObservedBroker(MemoryBroker):
    def __init__(self, recorder, **options):
        super().__init__(**options)
        self.is_observed = True
        self.is_disk_full = False
        self.logs = {}
        """The entries of each stream."""
        self._recorder, self._history = recorder, recorder.history
        self._indexes = {}
        """Index in the history of each delivery, by its token."""
        self._reader_queues, self._reader_numbers = {}, itertools.count()
        self._is_moving = self._is_cutting = False

    def index_of(self, message):
        """Return the index in the history of the delivery that a handler has."""
        return self._indexes[message.delivery.receipt.token]

    # Events

    def disconnect(self, reason, *, client=None):
        self._is_cutting = True
        super().disconnect(reason, client=client)
        self._is_cutting = False

    def publish(self, batch):
        if self.is_disk_full:  # This is the answer of a broker that is a database.
            return [PublishResult(Published.REFUSED, TimedOut("the database has no room"))] * len(batch)
        return super().publish(batch)

    def end_process(self, name):
        self.disconnect("the process has ended", client=name)
        for key in [key for key in self._reader_queues if key.startswith(f"{name} ")]:
            self.close_reader(key)

    def end_leases(self, most):
        """End the oldest leases of each queue. `None`: all."""
        with self.lock:
            for queue in self.queues.values():
                for message in list(queue.held.values())[:most]:
                    if message.holder is not None:
                        label, *_ = payload_in(message.body) or [None]
                        self._recorder.note("lease_ends", label=label)
                        self.return_held(message, LostBy.LEASE)

    # What is recorded

    def put(self, queue, out, headers, flat, now):
        if words := payload_in(out.body):
            process = None if self._is_moving else asyncio.get_running_loop().name
            how = None if "x-acemq-failed-like" in headers else headers.get("x-acemq-failed-as")
            self._history.copies.append(Copy(words[0], len(words) - 1, queue.name, self.clock.stamp(), process, how))
            self._recorder.reach("copy")
        if (log := self.logs.get(queue.name)) is None:
            super().put(queue, out, headers, flat, now)
            return
        log.append((out, {**headers, STREAM_OFFSET: len(log)}, flat, now))
        for reader in self._reader_queues.values():
            if reader.name == queue.name:
                super().put(reader, *log[-1])

    def _deliver(self, message, holder):
        if self.is_observed and (words := payload_in(message.body)):
            where = message.queue.name, holder.link.loop.name
            self._indexes[self._token + 1] = len(self._history.deliveries)
            self._history.deliveries.append(
                Delivery(words[0], len(words) - 1, *where, self.clock.stamp(), message.headers.get(STREAM_OFFSET))
            )
            self._recorder.reach("delivery", holder.link.loop.name)
        return super()._deliver(message, holder)

    def discard(self, message, by):
        if by is None:
            self._end(message, "acknowledged")
            self._recorder.reach("acknowledgement")
        super().discard(message, by)

    def _requeue(self, message, item):
        self._end(message, "delayed" if item.delay else "requeued")
        return super()._requeue(message, item)

    def _release(self, message, by):
        is_cut = self._is_cutting or by in (LostBy.CONNECTION, LostBy.CHANNEL)
        self._end(message, "lease" if by is LostBy.LEASE else "connection" if is_cut else "returned")
        return super()._release(message, by)

    def _end(self, message, end):
        index = self._indexes.get(message.token)
        if index is not None and (delivery := self._history.deliveries[index]).end == "held":
            delivery.end, delivery.ended = end, self.clock.stamp()

    def _give_up(self, message):
        limit = message.queue.capabilities.delivery_limit
        label, *_ = payload_in(message.body) or [None]
        if limit is not None and message.deliveries > limit:
            self._recorder.note("broker_limit", label=label)
        was_moving, self._is_moving = self._is_moving, True
        super()._give_up(message)
        self._is_moving = was_moving

    # Each reader of a stream has a queue with the entries from its offset on. So it meets the faults of any consumer.

    def open_reader(self, stream, offset):
        """Return the name under which to subscribe."""
        key = f"{asyncio.get_running_loop().name} {next(self._reader_numbers)}"
        with self.lock:
            self.create_queue(Queue(f"{stream}.reader", "classic"), None)
            queue = self.queues[key] = self._reader_queues[key] = self.queues.pop(f"{stream}.reader")
            queue.name = stream
        self.seek(key, offset)
        return key

    def seek(self, key, offset):
        with self.lock:
            if not (queue := self._reader_queues[key]).held:
                queue.purge()
                for entry in self.logs[queue.name][self.offset_at(queue.name, offset) :]:
                    super().put(queue, *entry)

    def offset_at(self, stream, start):
        size = len(self.logs[stream])
        return {"first": 0, "last": max(size - 1, 0), "next": size}.get(start, start)

    def close_reader(self, key):
        if self._reader_queues.pop(key, None) is not None:
            with self.lock:
                self.drop_queue(key)
