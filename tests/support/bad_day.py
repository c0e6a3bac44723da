"""The events that a service with an ordered queue must survive without a person, and their bounds.

The simulation plays them in virtual time, and the soak with real servers. Each gives `BadDay` a *stage* with:

    await start(partitions)   returns a process, or `None` if it was refused for its number of partitions
    await stop(process)       stops it in order
    owned(process)            its partitions
    await send(entry)         returns when the service has stored this key and number
    await bookings()          the key, the number and the `time.time()` of each effect, in their order
    gateway_away()            a block in which the handlers fail
    cut_off(process)          a block in which the process does not reach its database
    broker_frozen()           a block in which the broker answers nothing, and closes no connection
    await health()            the status of each process
    await used_attempts()     the attempts that outbox records have used so far
    await fail_over()         freezes the database, and returns when another server answers at its address
    await enqueue()           starts a job whose first run stays in a statement of its session
    job_runs()                the steps of that job so far: `begins`, `fails` and `succeeds`
    frozen(process)           an asynchronous block in which the process is frozen within a handler's transaction
    keys_failing(keys)        a block in which the handlers fail for these keys; the queue has `hold_keys`
    await kill(process)       ends it at once
"""

import asyncio
import itertools
import time
from collections import defaultdict

import msgspec

PARTITIONS = 8
KEYS = 100
EVEN_SECONDS = 30
CALM_SECONDS = 15
PATIENCE_SECONDS = 600
LOOK_SECONDS = 0.5
ATTEMPTS_SECONDS = 4
"""Three attempts, one second apart, with time for their runs."""


class Figure(msgspec.Struct, frozen=True):
    name: str
    value: float
    bound: float

    @property
    def holds(self):
        return self.value <= self.bound

    def __str__(self):
        return f"{self.name:80}{round(self.value, 1):>8g}, at most {self.bound:g}"


def ledger_of(owner, partitions=PARTITIONS):
    """Describe the queue on a connection or an `App`. A payload is a key and its number."""
    return owner.ordered("accounts", tuple[str, int]).partitions(partitions).keyed_by(lambda entry: entry[0])


class BadDay:
    def __init__(self, stage, *, rate, keys=KEYS):
        self._stage, self._rate, self._keys = stage, rate, keys
        self._failing = []
        self._processes, self._figures, self._sent = [], [], {}
        self._is_over = False

    async def run(self, event):
        """Play the event under steady load, and return the figures."""
        await self._scale_to(2)
        await self._until_even()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._send_steadily(tasks))
            await asyncio.sleep(2)
            await event()
            self._is_over = True
        await self._longest_standstill(time.time())
        await self._check_results()
        await self._scale_to(0)
        booked = _by_key(await self._stage.bookings())
        wrong = sum(booked[key] != numbers for key, numbers in _by_key(self._sent).items())
        self._note("keys with a lost, doubled or reordered effect", wrong, 0)
        return self._figures

    # The events

    async def gateway_away(self, seconds, *meanwhile):
        with self._stage.gateway_away():
            await asyncio.gather(asyncio.sleep(seconds), *meanwhile)
        length = f"{seconds:g} s" if seconds < 60 else "long"
        standstill = await self._longest_standstill(time.time())
        self._note(f"the handler's system is away for {length}: standstill afterwards, s", standstill, 60)

    async def scaling(self):
        for count in (8, 1, 3):
            name, began = f"processes go from {len(self._processes)} to {count}", time.time()
            await self._scale_to(count)
            self._note(f"{name}: uneven shares, s", await self._until_even(), EVEN_SECONDS)
            self._note(f"{name}: moves after that", await self._moves(), 0)
            self._note(f"{name}: standstill, s", await self._longest_standstill(began), 5)

    async def database_cut(self):
        name, began = "one process loses its database", time.time()
        with self._stage.cut_off(self._processes[0]):
            await asyncio.sleep(45)
        self._note(f"{name}: standstill, s", await self._longest_standstill(began), 30)
        self._note(f"{name}: uneven shares afterwards, s", await self._until_even(), EVEN_SECONDS)

    async def broker_frozen(self, seconds, *meanwhile):
        name = "the broker freezes"
        with self._stage.broker_frozen():
            await asyncio.gather(asyncio.sleep(seconds), *meanwhile)
            health = await self._stage.health()
        self._note(f"{name}: standstill afterwards, s", await self._longest_standstill(time.time()), 20)
        self._note(f"{name}: health checks that say up", health.count("up"), 0)

    async def failover(self):
        name, stage = "the database freezes and is replaced", self._stage
        await stage.enqueue()
        await seconds_until(stage.job_runs)
        await stage.fail_over()
        answered = time.time()
        self._note(f"{name}: wait of a job's session, s", await seconds_until(lambda: "fails" in stage.job_runs()), 20)
        await asyncio.sleep(CALM_SECONDS)
        self._note(f"{name}: standstill afterwards, s", await self._longest_standstill(answered), 20)
        await seconds_until(lambda: "succeeds" in stage.job_runs())
        is_retried_once = stage.job_runs() == ["begins", "fails", "begins", "succeeds"]
        self._note(f"{name}: jobs not done by one retry", int(not is_retried_once), 0)

    async def frozen_process(self):
        name = "one process freezes inside once()"
        async with self._stage.frozen(self._processes[0]):
            began = time.time()
            await asyncio.sleep(100)
        self._note(f"{name}: standstill, s", await self._longest_standstill(began), 90)
        self._note(f"{name}: uneven shares afterwards, s", await self._until_even(), EVEN_SECONDS)

    async def failing_keys(self, seconds):
        """The first half is calm. In the second, and while the keys catch up, processes die, freeze, come and go."""
        name, began = "five keys fail", time.time()
        failing = [f"account-{number}" for number in range(5)]
        with self._stage.keys_failing(failing):
            self._failing = failing
            await asyncio.sleep(seconds / 2)
            standstill = await self._longest_standstill(began, but=failing)
            self._note(f"{name}: standstill of the others, s", standstill, ATTEMPTS_SECONDS)
            await self._replace_process()
            await self._scale_to(3)
            async with self._stage.frozen(self._processes[0]):
                await asyncio.sleep(seconds / 6)
            await self._scale_to(2)
            await asyncio.sleep(began + seconds - time.time())
            standstill = await self._longest_standstill(began, but=failing)
            self._note(f"{name}: standstill of the others with kills and a freeze, s", standstill, 90)
        repaired = time.time()
        for _ in range(3):
            await self._replace_process()
            await asyncio.sleep(3)
        self._note(f"{name}: standstill afterwards, s", await self._longest_standstill(repaired), 60)

    async def other_number(self):
        name, began = "a roll-out has another number of partitions", time.time()
        wrong = [await self._stage.start(count) for count in (2 * PARTITIONS, PARTITIONS // 2)]
        rollback = await self._stage.start(PARTITIONS)
        self._processes += filter(None, (*wrong, rollback))
        self._note(f"{name}: processes that start", sum(map(bool, wrong)), 0)
        self._note(f"{name}: refused rollbacks", int(rollback is None), 0)
        self._note(f"{name}: standstill, s", await self._longest_standstill(began), 5)

    # Acting and measuring

    def _note(self, name, value, bound):
        self._figures.append(Figure(name, value, bound))

    async def _check_results(self):
        self._note("attempts that outbox records have used", await self._stage.used_attempts(), 0)

    async def _send_steadily(self, tasks):
        """A send that hangs delays only its own key, and counts as a standstill."""
        turns = defaultdict(asyncio.Lock)
        keys = itertools.cycle(f"account-{number}" for number in range(self._keys))
        numbers = defaultdict(itertools.count)

        async def send(key, number):
            self._sent[key, number] = time.time()
            async with turns[key]:
                await self._stage.send((key, number))

        for count in itertools.count():
            if self._is_over:
                return
            # Failing keys get each tenth message, so that many wait.
            is_extra = self._failing and count % 10 == 0
            key = self._failing[count // 10 % len(self._failing)] if is_extra else next(keys)
            tasks.create_task(send(key, next(numbers[key])))
            await asyncio.sleep(1 / self._rate)

    async def _scale_to(self, count):
        while len(self._processes) < count:
            self._processes.append(await self._stage.start(PARTITIONS))
        await asyncio.gather(*map(self._stage.stop, self._processes[count:]))
        del self._processes[count:]

    async def _replace_process(self):
        await self._stage.kill(self._processes.pop(0))
        await self._scale_to(len(self._processes) + 1)

    def _shares(self):
        return [self._stage.owned(process) for process in self._processes]

    async def _until_even(self):
        began = time.time()
        while time.time() - began < 2 * EVEN_SECONDS:
            sizes = [len(share) for share in self._shares()]
            if sum(sizes) == PARTITIONS and max(sizes) - min(sizes) <= 1:
                break
            await asyncio.sleep(LOOK_SECONDS)
        return time.time() - began

    async def _moves(self):
        seen = []
        for _ in range(int(CALM_SECONDS / LOOK_SECONDS)):
            seen.append(self._shares())
            await asyncio.sleep(LOOK_SECONDS)
        return sum(before != after for before, after in itertools.pairwise(seen))

    async def _longest_standstill(self, since, but=()):
        """Wait for the messages so far. Return the longest time in which a key had work and no effect."""
        sent = {entry: at for entry, at in self._sent.items() if entry[0] not in but}
        end = time.time() + PATIENCE_SECONDS
        while True:
            booked = {(key, number): at for key, number, at in await self._stage.bookings()}
            if sent.keys() <= booked.keys() or time.time() > end:
                break
            await asyncio.sleep(2)
        return max(
            booked.get((key, number), end) - max(since, at, booked.get((key, number - 1), 0))
            for (key, number), at in sent.items()
        )


async def seconds_until(condition):
    began = time.time()
    while not condition() and time.time() - began < PATIENCE_SECONDS:
        await asyncio.sleep(LOOK_SECONDS)
    return time.time() - began


def _by_key(entries):
    numbers = defaultdict(list)
    for key, number, *_ in entries:
        numbers[key].append(number)
    return numbers
