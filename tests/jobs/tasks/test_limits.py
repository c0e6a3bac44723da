"""Each limit at its edge and one step beyond. A refused call does not reach the store, not even to open it."""

import asyncio
import inspect
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
import sqlalchemy as sa

from acemq import (
    ConfigurationError,
    DbJobStore,
    EncodeError,
    FatalError,
    JobRefusedError,
    RetryPolicy,
    TaskDefinitionError,
)
from acemq.jobs import (
    BlockingJobs,
    Breaker,
    Dedupe,
    JobContext,
    JobFilter,
    JobIdempotency,
    JobLimits,
    Jobs,
    Retention,
    Until,
)
from acemq.jobs.values import Actor, Cursor
from tests.jobs.databases import DATABASES, async_engine, new_database, sync_engine
from tests.support.tiers import full_after

TICK, ZERO, SECOND, TEN_YEARS = timedelta.resolution, timedelta(), timedelta(seconds=1), timedelta(days=3_653)
NOW = datetime.now(UTC)
FULL = "x" * (1_000_000 - len('{"text":""}'))
REFUSED, WRONG = JobRefusedError, ConfigurationError


async def handler(text: str = ""): ...


async def result_of(call):
    return await call if inspect.isawaitable(call) else call


def enqueue(option, make=lambda value: value):
    return lambda jobs, task, value: task.options(**{option: make(value)}).enqueue()


def define(option, make=lambda value: value):
    return lambda jobs, task, value: jobs.task(**{"name": "other", option: make(value)})(handler)


def work(option):
    return lambda jobs, task, value: jobs.work("default", **{option: value})


LIMITS = {
    "task name": (define("name"), "n" * 128, ["n" * 129, "", ".a", "a b", "ä", "a\n", 5], REFUSED),
    "alias": (define("aliases"), ["old"], ["old", ["other"], ["take"], ["n" * 129]], WRONG),
    "queue of a task": (define("queue"), "q" * 128, ["q" * 129], REFUSED),
    "queue of a job": (enqueue("queue"), "q" * 128, ["q" * 129, ""], REFUSED),
    "queue of a worker": (lambda jobs, _, queue: jobs.work(queue), "q" * 128, ["q" * 129, ["q"]], REFUSED),
    "node": (lambda jobs, _, node: Jobs(jobs.store, node=node), "n" * 64, ["n" * 65], REFUSED),
    "binding": (lambda _, task, given: task.enqueue(*given), ["a"], [["a", "b"]], TypeError),
    "encoding": (lambda _, task, text: task.enqueue(text), "\0", [object(), "\ud800"], EncodeError),
    "annotation": (lambda _, task, text: task.enqueue(text), "5", [5, None], REFUSED),
    "payload": (lambda _, task, text: task.enqueue(text), FULL, [FULL + "x", FULL[1:] + "ä"], REFUSED),
    "payload in a batch": (
        lambda jobs, task, text: jobs.enqueue_many([task.call(), task.call(text)]),
        FULL,
        [FULL + "x"],
        REFUSED,
    ),
    "batch": (lambda jobs, task, count: jobs.enqueue_many([task.call()] * count), 10_000, [10_001], REFUSED),
    "tags": (enqueue("tags", lambda count: [*map(str, range(count))]), 16, [17], REFUSED),
    "tag": (enqueue("tags", lambda tag: [tag]), "ä" * 64, ["t" * 65, "", "\0", 5], REFUSED),
    "creator": (enqueue("created_by"), "c" * 128, ["c" * 129, "\ud800"], REFUSED),
    "dedupe key": (
        enqueue("dedupe", lambda key: Dedupe(key, until=Until.DONE)),
        "k" * 255,
        ["k" * 256, "", "\0"],
        REFUSED,
    ),
    "dedupe": (enqueue("dedupe"), Dedupe("k", until=TEN_YEARS), ["k", Dedupe("k", until=TEN_YEARS + TICK)], WRONG),
    "shortest delay": (enqueue("delay"), ZERO, [-TICK, -5, True], WRONG),
    "longest delay": (enqueue("delay"), TEN_YEARS, [TEN_YEARS + TICK], REFUSED),
    "zone": (enqueue("run_at"), NOW, [NOW.replace(tzinfo=None), NOW.date(), 5], WRONG),
    "latest time": (enqueue("run_at"), NOW + TEN_YEARS, [NOW + TEN_YEARS + timedelta(days=1)], REFUSED),
    "highest priority": (enqueue("priority"), 100, [101, True, 1.0], WRONG),
    "lowest priority": (define("priority"), -100, [-101], WRONG),
    "timeout": (define("timeout"), TICK, [ZERO, True, 1e9, timedelta.max], WRONG),
    "age": (define("max_age"), TICK, [ZERO, True, 1e9, timedelta.max], WRONG),
    "redact": (define("redact"), ["text"], [["txet"], "text"], WRONG),
    "key": (
        define("idempotency", lambda key: JobIdempotency(key=key, retention=SECOND)),
        lambda text: text,
        [lambda txet: txet, lambda text, /: text, str],
        TaskDefinitionError,
    ),
    "switch": (define("retry_after_crash"), True, [None, "false"], WRONG),
    "attempts": (define("retry", lambda count: RetryPolicy.fixed(count, SECOND)), 2**31 - 1, [2**31], WRONG),
    "classify": (define("classify"), lambda error: None, [handler, lambda: None, "fatal"], WRONG),
    "middleware": (lambda jobs, _, wrap: jobs.use(wrap), lambda job, proceed: proceed(), [handler, None], WRONG),
    "open breaker": (define("breaker", lambda span: Breaker(open_for=span)), TEN_YEARS, [TEN_YEARS + TICK], WRONG),
    "probes": (define("breaker", lambda count: Breaker(probes=count)), 2**31 - 1, [2**31, 1.5, "1"], WRONG),
    "retention": (lambda _, __, kept: Retention(dead=kept), 10 * TEN_YEARS, [10 * TEN_YEARS + TICK], WRONG),
    "limits": (lambda jobs, _, limits: Jobs(jobs.store, limits=limits), JobLimits(), [None, {}], WRONG),
    "lag by queue": (lambda _, __, lag: JobLimits(lag=lag), {}, [(TICK, TICK)], WRONG),
    "inspected": (lambda jobs, _, yes: jobs.dead.requeue("a", by="amy", inspected=yes), True, ["no"], WRONG),
    "cursor": (lambda jobs, _, at: jobs.dead.page(after=Cursor(at, "a")), NOW, [NOW.replace(tzinfo=None)], WRONG),
    "actor": (
        lambda jobs, _, given: jobs.cancel("a", by=Actor(**{"by": "amy", **given})),
        {"request": "r" * 255},
        [{"request": "r" * 256}, {"by": "\ud800"}, {"via": "v" * 17}],
        REFUSED,
    ),
    "concurrency": (work("concurrency"), 0, [-1, True, 1.5], WRONG),
    "lease": (work("heartbeat_timeout"), 30 * SECOND, [30 * SECOND - TICK, 29, "60"], WRONG),
    "grace": (work("stop_grace"), 20 * SECOND - TICK, [20 * SECOND], WRONG),
    "lag": (lambda _, __, lag: JobLimits(lag={"q": lag}), (TICK, TICK), [(60, 10), "12", 5, (SECOND, TICK)], WRONG),
    "id": (lambda jobs, _, job: jobs.get(job), "a" * 36, ["a" * 37, "\0", None], REFUSED),
    "ids": (
        lambda jobs, _, ids: jobs.dead.purge(ids, by="amy"),
        ["a"] * 1_000,
        [["a"] * 1_001, "a", JobFilter()],
        WRONG,
    ),
    "operator": (lambda jobs, _, by: jobs.cancel("a", by=by), "b" * 128, ["b" * 129, ""], REFUSED),
    "note": (lambda jobs, _, note: jobs.cancel("a", by="amy", note=note), "n" * 255, ["n" * 256], REFUSED),
    "cap": (lambda jobs, _, most: jobs.queues.cap("default", most, revision=1, by="amy"), 0, [-1, 2**31], WRONG),
    "page": (lambda jobs, _, most: jobs.dead.page(most=most), 200, [201, 0], WRONG),
    "filter": (lambda jobs, _, reason: jobs.dead.page(JobFilter(reason=reason)), "zombie", ["zombi"], WRONG),
    "step": (lambda jobs, _, step: jobs.read.series(since=NOW, step=step), 60 * SECOND, [59 * SECOND], WRONG),
}


@pytest.mark.parametrize(("call", "edge", "beyond", "error"), LIMITS.values(), ids=LIMITS)
async def test_a_value_at_the_limit_passes_and_one_beyond_reaches_no_store(sim, call, edge, beyond, error):
    """JC-43"""
    task = sim.jobs.task("take")(handler)
    for value in beyond:
        with pytest.raises(error):
            await result_of(call(sim.jobs, task, value))
    assert not sim.link.calls
    await task.enqueue()
    await result_of(call(sim.jobs, task, edge))


class InTransaction:
    """A task whose `enqueue` writes through a connection of the caller."""

    def __init__(self, task, method, within):
        self.enqueue = partial(getattr(task, method), within)
        self.options = lambda **options: InTransaction(task.options(**options), method, within)


OF_ONE_JOB = (
    *("queue of a job", "binding", "encoding", "annotation", "payload", "tags", "tag", "creator", "dedupe key"),
    *("dedupe", "shortest delay", "longest delay", "zone", "latest time", "highest priority"),
)


@pytest.mark.parametrize("method", ["enqueue_in", "enqueue_in_sync"])
@pytest.mark.parametrize("database", full_after(1, DATABASES))
async def test_a_callers_transaction_has_the_same_limits_and_outlives_a_refusal(request, database, method):
    """JC-43"""
    url, statements = new_database(request, database), []
    engine = (async_engine if method == "enqueue_in" else sync_engine)(url, poolclass=sa.NullPool)
    sa.event.listen(getattr(engine, "sync_engine", engine), "before_cursor_execute", lambda *_: statements.append(1))
    async with Jobs(DbJobStore(url, create_schema=True)) as jobs:
        within = await result_of(engine.connect())
        await result_of(within.begin())
        task = InTransaction(jobs.task("take")(handler), method, within)
        for call, edge, beyond, error in map(LIMITS.get, OF_ONE_JOB):
            statements.clear()
            for value in beyond:
                with pytest.raises(error):
                    await result_of(call(jobs, task, value))
            assert not statements
            await result_of(call(jobs, task, edge))
            assert statements
        await result_of(within.commit())
        await result_of(within.close())
        assert (await jobs.read.count("active")).value == len(OF_ONE_JOB)


async def test_a_long_traceback_keeps_its_first_and_last_lines(sim):
    @sim.jobs.task("take")
    async def take(length: int):
        error = FatalError("a" * length + "z")
        error.__notes__ = [f"{number:097}" for number in range(153)]
        raise error

    async def traceback_of(length):
        handle = await take.enqueue(length)
        await sim.advance(1)
        return (await handle.get()).traceback

    await sim.jobs.work("default")
    room = 16_000 - len(await traceback_of(0))
    whole, cut = await traceback_of(room), await traceback_of(room + 1)
    assert (len(whole), "…[cut]" in whole, "…[cut]" in cut) == (16_000, False, True)
    assert (cut[:100], cut[-7_000:]) == (whole[:100], whole[-7_000:])
    assert len(cut) <= 16_000


async def test_one_error_names_all_faults(sim):
    with pytest.raises(WRONG, match=r"priority=101.*max_age=.*timeout=True"):
        sim.jobs.task("take", priority=101, max_age=ZERO, timeout=True)
    with pytest.raises(WRONG, match=r"concurrency=-1.*heartbeat_timeout=.*stop_grace="):
        sim.jobs.work("default", concurrency=-1, heartbeat_timeout=SECOND, drain=SECOND)


@pytest.mark.parametrize("more", [0, 1])
async def test_long_notes_and_errors_are_cut_in_the_middle(sim, more):
    """JC-37"""

    @sim.jobs.task("take")
    async def take(job: JobContext):
        job.progress(100, "a" * (254 + more) + "z")
        await sim.sleep(3)
        raise FatalError("a" * (3_999 + more) + "z")

    handle = await take.enqueue()
    await sim.jobs.work("default")
    await sim.advance(1)
    note = (await handle.get()).progress_note
    await sim.advance(2)
    for text, limit in ((note, 255), ((await handle.get()).last_error, 4_000)):
        assert (text[0], text[-1], "…[cut]" in text) == ("a", "z", bool(more))
        assert len(text) <= limit


@pytest.mark.parametrize(
    ("use", "limit"),
    [
        (lambda jobs, task, items: jobs.enqueue_many(task.call() for _ in items), 10_000),
        (lambda jobs, task, items: asyncio.to_thread(enqueue_blocking, jobs, (task.call() for _ in items)), 10_000),
        (lambda jobs, task, items: task.options(after=items), 10_000),
        (lambda jobs, task, items: task.options(tags=items), 16),
        (lambda jobs, task, items: jobs.dead.purge(items, by="amy"), 1_000),
        (lambda jobs, task, items: jobs.dead.requeue_many(items, by="amy"), 1_000),
    ],
)
async def test_an_iterable_is_read_only_one_item_beyond_its_limit(sim, use, limit):
    items = map(str, range(20_000))
    with pytest.raises(REFUSED, match="too many"):
        await use(sim.jobs, sim.jobs.task("t")(lambda: None), items)
    assert next(items) == str(limit + 1)


def enqueue_blocking(jobs, calls):
    with BlockingJobs(jobs) as plain:
        plain.enqueue_many(calls)
