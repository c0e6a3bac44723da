"""Ten consumers go on whatever happens to them and to their server, and stop at any moment without a loss.

ACEMQ_CHAOS_SECONDS=1800 makes the first a long one, ACEMQ_CHAOS_STOPS=100 the second; ACEMQ_CHAOS_SEED draws another.
"""

import asyncio
import os
import random
import threading
import time
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable, Collection, Iterable
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

import acemq
from acemq import AceMQ, ClaimCheckCodec, FailureInfo, FilePayloadStore, JsonCodec
from acemq.errors import AcemqError
from tests.crash.process import Worker, Workers
from tests.crash.recording import Line, Recorder
from tests.crash.ten_consumers import LIMIT, QUEUES, TOPOLOGY, Job, Plan
from tests.services import PostgreSQL, RabbitMQ, Server
from tests.support.waiting import QUICK, until, until_async

SECONDS = float(os.environ.get("ACEMQ_CHAOS_SECONDS", "60"))
STOPS = int(os.environ.get("ACEMQ_CHAOS_STOPS", "5"))
SEED = int(os.environ.get("ACEMQ_CHAOS_SEED", "7"))
"""Within 60 s, this seed kills the server and lets it confirm nothing."""

STANDS_STILL = 60.0
"""Seconds."""
NO_FAILURE = ("began", "handled", "stopped")
SUSPEND = '{{ok, Q}} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"{}">>)), sys:{}(amqqueue:get_pid(Q)).'

pytestmark = pytest.mark.full


class Feed:
    """Sends jobs into all queues but the last, which the program fills, and takes out the dead letters."""

    def __init__(self, mq: AceMQ, payloads: Path, chance: random.Random) -> None:
        self._mq, self._chance = mq, chance
        self._stored = ClaimCheckCodec(JsonCodec(), FilePayloadStore(payloads), threshold=0)
        self.confirmed: set[str] = set()
        self.letters: dict[str, FailureInfo] = {}

    @asynccontextmanager
    async def running(self, pause: float = 1) -> AsyncIterator[None]:
        """`pause`: longest between two messages of a queue, in seconds."""
        senders = [asyncio.create_task(self._fill(queue, pause)) for queue in QUEUES[:-1]]
        try:
            yield
        finally:
            for task in senders:
                task.cancel()
            await asyncio.wait(senders)

    async def _fill(self, queue: str, pause: float) -> None:
        number = 0
        options: Any = {"codec": self._stored} if queue == "payloads" else {}
        while True:
            number += 1
            id = f"{queue}/{number}"
            with suppress(AcemqError):
                await self._mq.send(queue, self._job(), message_id=id, **options)
                self.confirmed.add(id)
            await asyncio.sleep(self._chance.uniform(0, pause))

    def _job(self) -> Job:
        fails: Any = self._chance.choices(
            ["", "ValueError", "PanicException", "SystemExit", "FatalError"], [80, 6, 6, 6, 2]
        )
        return Job(fails[0], until=self._chance.choice([2, 2, 3, 99]), seconds=self._chance.uniform(0, 0.6))

    async def take_letters(self) -> None:
        for queue in (*QUEUES, "lanes.low", "lanes.high"):
            for letter in await self._mq.pull_many(f"{queue}.dlq", bytes, most=1_000):
                assert letter.failure is not None
                self.letters[letter.id] = letter.failure
                await letter.accept()


@asynccontextmanager
async def besieged(server: Server, recorder: Recorder) -> AsyncIterator[None]:
    """Kill the server, or let it confirm nothing for a while, again and again. In the end it runs."""
    over = threading.Event()
    besieging = asyncio.create_task(asyncio.to_thread(besiege, server, random.Random(SEED), recorder, over))
    try:
        yield
    finally:
        over.set()
        await besieging


def besiege(server: Server, chance: random.Random, recorder: Recorder, over: threading.Event) -> None:
    while not over.wait(chance.uniform(5, 90)):
        if chance.random() < 0.5:
            recorder.note("sabotage", "server")
            with recorder.hindered("all"):
                server.kill()
                time.sleep(chance.uniform(0, 10))
                while not server.is_running():
                    with suppress(TimeoutError):  # of a busy machine
                        server.start()
            continue
        recorder.note("sabotage", "confirms")
        if isinstance(server, RabbitMQ):
            with recorder.hindered("sent"):
                server.ctl("eval", SUSPEND.format("sent", "suspend"))
                time.sleep(chance.uniform(5, 20))
                server.ctl("eval", SUSPEND.format("sent", "resume"))
        elif isinstance(server, PostgreSQL):
            with recorder.hindered("all"):
                server.execute(f"LOCK acemq_message IN SHARE MODE; SELECT pg_sleep({chance.uniform(5, 20)})")


def longest_rests(lines: Iterable[Line]) -> dict[str, float]:
    """Seconds for which no handler of a queue began or ended, without the time in which none could."""
    longest, rests, hindrances, before = Counter[str](), Counter[str](), Counter[str](), 0
    for line in lines:
        free = [queue for queue in QUEUES if not hindrances[queue] and not hindrances["all"]]
        rests.update(dict.fromkeys(free, line.at - before if before else 0))
        before = line.at
        queue, _, number = line.id.partition("/")
        if line.what in ("hindered", "free"):
            hindrances[queue] += 1 if line.what == "hindered" else -1
        elif number:
            longest[queue] = max(longest[queue], rests.pop(queue, 0))
    return {queue: round(max(longest[queue], rests[queue]) / 1e9, 1) for queue in QUEUES}


def untrue(letters: dict[str, FailureInfo], lines: Iterable[Line]) -> list[str]:
    """Dead letters whose reason is not what the handler has noted."""
    noted: dict[str, set[tuple[str, int]]] = defaultdict(set)
    for line in lines:
        noted[line.id].add((line.what, line.attempt))
    return [f"{id}: {why.text}; noted: {sorted(noted[id])}" for id, why in letters.items() if not _fits(why, noted[id])]


def _fits(why: FailureInfo, noted: Collection[tuple[str, int]]) -> bool:
    match why.how:
        case "exhausted":
            last = int(why.text.split()[1])
            failed = {attempt for what, attempt in noted if what not in NO_FAILURE}
            return (kind_of(why), last) in noted and failed >= {*range(1, last + 1)}
        case "fatal":
            return any(what == kind_of(why) for what, _ in noted)
        case _:
            return False


def kind_of(why: FailureInfo) -> str:
    """The class of the error. A `SystemExit` of a thread comes as another error, which names it."""
    return "SystemExit" if "SystemExit" in why.text else (why.error_type or "").rpartition(".")[2]


@pytest.fixture(params=["rabbitmq", "postgresql"])
def server(request: pytest.FixtureRequest) -> Server:
    started: Server = request.getfixturevalue(f"start_{request.param}")()
    return started


def url_of(server: Server) -> str:
    return server.url if isinstance(server, RabbitMQ) else f"{server.url}?create_schema=true"


@pytest.fixture
def payloads(tmp_path: Path) -> Path:
    """Folder of the payload store."""
    folder = tmp_path / "payloads"
    folder.mkdir()
    return folder


@pytest.fixture
async def feed(server: Server, payloads: Path) -> AsyncIterator[Feed]:
    async with acemq.connect(url_of(server), reconnect=QUICK) as mq:
        await mq.declare(TOPOLOGY)
        yield Feed(mq, payloads, random.Random(SEED))


@pytest.fixture
def start(server: Server, workers: Workers, payloads: Path) -> Callable[..., Worker]:
    """The program; options as in `Plan`."""

    def start(seed: int = SEED, sabotaged_for: float = 0, pause: float = 1) -> Worker:
        plan = Plan(url_of(server), workers.record, str(payloads), seed, sabotaged_for, pause)
        return workers.run("tests.crash.ten_consumers", plan)

    return start


@pytest.mark.timeout(SECONDS + 300)
async def test_no_consumer_stands_still_and_every_message_ends(
    server: Server, workers: Workers, feed: Feed, start: Callable[..., Worker]
) -> None:
    print(f"ACEMQ_CHAOS_SEED={SEED}")
    program, recorder = start(sabotaged_for=SECONDS), workers.recorder
    await program.ready(within=60)
    async with feed.running(), besieged(server, recorder):
        await asyncio.sleep(SECONDS)  # which is what is tested
    rests = longest_rests(recorder.lines())
    print(f"longest rests: {rests} s")
    await all_ended(feed, recorder)
    assert max(rests.values()) < STANDS_STILL
    program.terminate()
    assert await program.ended(within=30) == 0, program.last_words()


@pytest.mark.timeout(STOPS * 60 + 300)
async def test_a_stop_at_any_moment_ends_in_time_and_spends_no_attempt(
    workers: Workers, feed: Feed, start: Callable[..., Worker]
) -> None:
    print(f"ACEMQ_CHAOS_SEED={SEED}")
    recorder, chance, took = workers.recorder, random.Random(SEED), list[float]()
    async with feed.running(pause=4):
        for number in range(STOPS):
            took.append(await stopped(start(SEED + number, sabotaged_for=60, pause=0.1), recorder, chance))
    print(f"{STOPS} stops took {max(took):.1f} s at most, {sum(took) / STOPS:.1f} s on average")
    program = start()
    await all_ended(feed, recorder)
    assert not unfounded(recorder.lines())
    assert max(took) < LIMIT.total_seconds() + 2
    program.terminate()
    assert await program.ended() == 0


async def stopped(program: Worker, recorder: Recorder, chance: random.Random) -> float:
    """Stop it at any moment, sometimes while it starts; the seconds that its connection took."""
    if chance.random() < 0.9:
        await program.ready(within=60)
    else:
        await until(lambda: bool(recorder.lines("started", pid=program.pid)))
    await asyncio.sleep(chance.uniform(0, 4))
    program.terminate()
    assert await program.ended(within=60) == 0, program.last_words()
    (asked,), (closed,) = (recorder.lines(what, pid=program.pid) for what in ("asked", "closed"))
    return (closed.at - asked.at) / 1e9


async def all_ended(feed: Feed, recorder: Recorder) -> None:
    """Return when each message is handled or a dead letter, which says why."""
    missing = set[str]()

    async def none_is_missing() -> bool:
        nonlocal missing
        await feed.take_letters()
        missing = feed.confirmed.union(recorder.ids("confirmed")).difference(recorder.ids("handled"), feed.letters)
        return not missing

    try:
        await until_async(none_is_missing, within=90)
    finally:
        lines = recorder.lines()
        reasons = Counter(f"{why.how}: {kind_of(why)}" for why in feed.letters.values())
        print(f"{len(feed.confirmed)} messages, {Counter(line.what for line in lines)}")
        print(f"sabotage: {Counter(line.id for line in lines if line.what == 'sabotage')}")
        print(f"dead letters: {reasons}; missing: {sorted(missing)}")
    assert not untrue(feed.letters, lines)


def unfounded(lines: Iterable[Line]) -> list[str]:
    """Attempts that began without a failure of the one before."""
    failed = {(line.id, line.attempt) for line in lines if line.what not in NO_FAILURE}
    begun = {(line.id, line.attempt) for line in lines if line.what == "began" and line.attempt > 1}
    return [f"{id}, attempt {attempt}" for id, attempt in sorted(begun) if (id, attempt - 1) not in failed]
