"""Drawn full disks and deleted queues under an `App` with `once` and an outbox, also between kills.

Each round sends a few payments. Meanwhile the disk fills, or a policy deletes dead-letter, parked and retry queues, or
both happen. When no message waits any more, each payment must have ended as it would in a calm run.
"""

import asyncio
from collections import Counter
from contextlib import suppress

from sqlalchemy import text

from acemq import Ack, App, Batch, Message, PartitionFailure, RetryPolicy, Topology, UnitOfWork
from tests.simulation.memory.broker import payload_in
from tests.simulation.memory.connection import connect, start_app
from tests.simulation.memory.world import BROKERS
from tests.simulation.rules.facts import is_dead_letter_queue
from tests.simulation.ways import DisturbedPlay, failure_of_play

_WRITE = text("INSERT INTO effects SELECT count(*) * 1000 + :number, NULL FROM effects")
"""The count gives the rows their order, and keeps a second row of a payment from being refused."""
_FINAL_TROUBLES = {"reject": Ack.reject(), "park": Ack.park(), "fails always": Ack.retry("the bank is away")}
_TROUBLES = (None, None, "fails once", *_FINAL_TROUBLES)
_ROUNDS, _PAYMENTS_PER_ROUND, _ATTEMPTS = 3, 4, 2
_RETRY_SECONDS = 30
"""So long that RabbitMQ needs a retry queue."""
_FULL_SECONDS = (8, 40, 120)
"""In the longest time, a message returns more often than any limit of deliveries allows."""
_RECOVERY_SECONDS = 180


class _Play(DisturbedPlay):
    _EVENTS = ("kill", "kill", "disconnect")
    """A lost connection to the database is left out, because it may use an attempt."""

    def __init__(self, world, random):
        super().__init__(world, random)
        self.world = world
        self.form = random.choice(("handler", "handler", "ordered", "ordered", "batch"))
        self.troubles = {}
        """The trouble of each payment, in the order of the sends."""
        self.unearned_attempts = []
        self._own_failures = Counter()
        self.deleted, self.reports, self.health = Counter(), [], ""
        self.has_new_consumer = False
        """Whether a consumer may have started since a queue was deleted."""

    def __str__(self):
        return f"{self.form} with {self.troubles}"

    # The program

    async def _pay(self, label: str, unit: UnitOfWork, message: Message) -> Ack | None:
        if message.attempt > 1 + self._own_failures[label]:
            self.unearned_attempts.append((label, message.attempt))
        await unit.session.execute(_WRITE, {"number": int(label.removeprefix("pay/"))})
        await unit.send("receipts", label)
        await asyncio.sleep(self._random.choice((0, 0.3)))
        self._world.reach("result")
        trouble = self.troubles[label]
        if trouble == "fails once" and message.attempt == 1:
            trouble = "fails always"
        self._own_failures[label] += trouble == "fails always"
        return _FINAL_TROUBLES.get(trouble)

    async def _pay_all(self, messages: Batch[str], unit: UnitOfWork) -> None:
        for each in messages:
            await self._pay(each.payload, unit, each)

    def _note(self, diagnostic):
        if diagnostic.name == "acemq.queue.lost":
            self.reports.append(diagnostic.message)
        elif diagnostic.name == "acemq.partition.owner.changed" and self.deleted:
            self.has_new_consumer = True

    async def _serve(self, process):
        process.loop = asyncio.get_running_loop()
        app = process.app = App(database=self._world.database.engine())
        app.declare(Topology().queue("receipts"))
        app.outbox(interval=5)
        if self.form == "ordered":
            described = app.ordered("pay", str).partitions(1).keyed_by(str)
            register = described.on_failure(PartitionFailure.SKIP, attempts=_ATTEMPTS).consume()
        else:
            app.declare(Topology().queue("pay"))
            consume = app.consume_batches if self.form == "batch" else app.consume
            register = consume("pay", str, retry=RetryPolicy.fixed(_ATTEMPTS, _RETRY_SECONDS))
        register(app.once()(self._pay_all if self.form == "batch" else self._pay))
        await start_app(self._world, process.name, app, on_diagnostic=self._note).started()

    # The events

    async def _wait_for_a_step(self):
        with suppress(TimeoutError):
            async with asyncio.timeout(1):
                for _ in range(self._random.randrange(3)):
                    await self._world.next_at(self._random.choice(("result", "commit", "copy")))

    async def _fill_disk(self):
        world, random = self._world, self._random
        steps = random.choice((("write",), ("commit",), ("write", "commit")))
        is_broker_full = world.scenario.broker == "leased"
        if is_broker_full and random.random() < 0.5:
            steps = ()  # The App's database is on another disk, so its relay can fetch records.
        chance = random.choice((1, 1, 0.5))  # A small write may still find a free page.
        await self._wait_for_a_step()
        with world.during("full_disk"):
            world.database.lacks_room = lambda step: step in steps and random.random() < chance
            world.broker.is_disk_full = is_broker_full
            await asyncio.sleep(random.choice(_FULL_SECONDS))
            world.database.lacks_room, world.broker.is_disk_full = None, False

    async def _delete_queues(self):
        """A retry queue is spared while it has messages, since the manual says that they would be lost."""
        broker = self._world.broker
        await self._wait_for_a_step()
        with broker.lock:
            for name, queue in list(broker.queues.items()):
                is_unused = is_dead_letter_queue(name) or (".retry." in name and queue.is_empty)
                if name.startswith("pay.") and is_unused and self._random.random() < 0.8:
                    broker.drop_queue(name)
                    self._world.note("queue_deleted", label=name)
                    self.deleted[name] += 1

    # The rounds

    def waiting(self):
        stored = self._world.broker.snapshot()
        bodies = [each.body for each in stored if each.queue.startswith("pay") and not is_dead_letter_queue(each.queue)]
        return [label for body in bodies for label in payload_in(body)]

    def booked(self):
        return [f"pay/{row % 1000}" for row in sorted(self._world.database.effects())]

    def healthy(self):
        return [label for label, trouble in self.troubles.items() if trouble not in _FINAL_TROUBLES]

    def copies_in(self, is_queue):
        return {each.label for each in self._world.history.copies if is_queue(each.queue)}

    async def _round(self, mq, *, is_disturbed):
        random = self._random
        labels = [f"pay/{len(self.troubles) + each}" for each in range(_PAYMENTS_PER_ROUND)]
        self.troubles |= {label: None if self.form == "batch" else random.choice(_TROUBLES) for label in labels}
        await mq.send_many("pay.0" if self.form == "ordered" else "pay", labels)
        events = random.choice(([self._fill_disk], [self._delete_queues], [self._fill_disk, self._delete_queues]))
        await asyncio.gather(*(event() for event in events + [self._disturb] * is_disturbed))
        self.has_new_consumer |= is_disturbed
        for _ in range(_RECOVERY_SECONDS // 5):
            await asyncio.sleep(5)
            if not self.waiting() and not self._world.database.unpublished():
                break
        self.health = " ".join([str(await each.call(each.app.mq.health())) for each in self._processes])

    async def run(self):
        await self.start_processes()
        calm_rounds = self._random.randint(1, _ROUNDS)
        async with connect(self._world, "operator") as mq:
            for number in range(_ROUNDS):
                await self._round(mq, is_disturbed=number >= calm_rounds)
                broken = [f"{name}: {fault}" for name, rule in RULES.items() for fault in rule(self)]
                assert not broken, "\n".join(broken)


def handler_attempts(play):
    """A message reaches its next attempt only by a failure of its own.

    retries.md: "While the database's disk is full, messages are retried every 5 s without using up attempts."
    """
    for label, attempt in play.unearned_attempts:
        yield f"{label} has reached attempt {attempt} without a failure of its own"


def healthy_messages(play):
    """A healthy message is booked once, and is never dead-lettered.

    retries.md: "messages are retried every 5 s without using up attempts"
    """
    for label in sorted(play.copies_in(is_dead_letter_queue).intersection(play.healthy())):
        yield f"{label} is a dead letter"
    if Counter(play.booked()) != Counter(play.healthy()):
        yield f"the rows are {play.booked()}, and not {play.healthy()}"


def outbox_records(play):
    """Each row has its receipt, whose record has used no attempt.

    retries.md: "an outbox record uses no attempt either"
    outbox.md: "A message is published at least once if its transaction was committed"
    """
    if charged := play.world.database.charged():
        yield f"the records {charged} have used attempts"
    if (receipts := play.copies_in("receipts".__eq__)) != set(play.booked()):
        yield f"the receipts are {sorted(receipts)}, but the rows are {play.booked()}"


def queues_return(play):
    """A message that has failed for good reaches its dead-letter or parked queue.

    troubleshooting.md: "acemq declares the queue again, and continues."
    """
    for label in sorted(play.troubles.keys() - play.healthy() - play.copies_in(is_dead_letter_queue)):
        yield f"{label} has failed for good, and is no dead letter"


def work_goes_on(play):
    """No message is left waiting, and a partition keeps its order.

    troubleshooting.md: "acemq declares the queue again, and continues."
    partitions.md: "The next message starts only after the previous one is acknowledged."
    """
    if waiting := play.waiting():
        yield f"{waiting} still wait"
    if play.form == "ordered" and play.booked() != sorted(play.booked(), key=list(play.troubles).index):
        yield f"the order is {play.booked()}"


def losses_are_reported(play):
    """The log and the health name each queue that was declared again, and the log names no other.

    troubleshooting.md: "acemq notices the loss when it has the next message for such a queue."
    troubleshooting.md: "and degrades the health for an hour."
    retries.md: "A consumer that starts or takes over a partition before then declares the queue without a report."
    """
    for report in play.reports:
        if not any(repr(queue) in report for queue in play.deleted):
            yield f"no such queue was deleted: {report}"
    if play.has_new_consumer:
        return
    for queue, deletions in play.deleted.items():
        returns = deletions - (queue not in play.world.broker.queues)
        if (reports := sum(repr(queue) in each for each in play.reports)) < returns:
            yield f"{queue} was declared again {returns} times, and reported {reports} times"
        if returns and repr(queue) not in play.health:
            yield f"the health does not name {queue}: {play.health}"


RULES = {
    rule.__name__: rule
    for rule in (
        handler_attempts,
        healthy_messages,
        outbox_records,
        queues_return,
        work_goes_on,
        losses_are_reported,
    )
}


class DrawnDisksAndQueues:
    """Offers these runs to `make simulate`."""

    name = "disks"

    def failure_of(self, seed):
        def draw(random):
            return random.choice(list(BROKERS)), lambda world: _Play(world, random)

        return failure_of_play(self.name, seed, draw)
