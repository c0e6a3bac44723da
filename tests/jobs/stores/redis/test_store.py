"""The job store in Redis: what only it does. What every store does is in the conformance suite."""

import asyncio
from datetime import timedelta

import msgspec
import pytest
from msgspec.structs import replace

import acemq
from acemq import (
    CapabilityError,
    ConfigurationError,
    JobRefusedError,
    RedisJobStore,
    SchemaMissingError,
    StoreFullError,
    StoreUnavailableError,
    Tls,
)
from acemq.jobs import JobFilter, Jobs, Place, Retention
from acemq.jobs.stores.redis.runner import SCRIPT
from acemq.jobs.values import (
    CompletedKey,
    DeadReason,
    Dedupe,
    EncodedResult,
    KeptResult,
    Rate,
    Requeue,
    Signal,
    Snooze,
    Succeed,
    Until,
)
from acemq.testing.conformance.jobs.bench import DAY, HOUR, OPERATOR, SECOND
from tests.cli.job_commands import run
from tests.jobs.cluster import end_of
from tests.jobs.stores.redis.server import PREFIX, RIGHTS, contents


async def run_one(jobs):
    async with jobs:
        handle = await jobs.task("nothing")(lambda: None).enqueue()
        await jobs.work("default")
        assert await end_of(handle) == ("succeeded", 1)
    return handle.id


# Ways to a store


@pytest.mark.parametrize(
    "servers",
    ["redis_server", *(pytest.param(each, marks=pytest.mark.full) for each in ("redis_sentinels", "redis_cluster"))],
)
async def test_a_url_stands_for_a_store(servers, request):
    await run_one(Jobs(f"{request.getfixturevalue(servers).url}?prefix=by-url"))


async def test_a_url_may_also_name_a_database(tmp_path):
    await run_one(Jobs(f"sqlite:///{tmp_path}/jobs.db"))
    with pytest.raises(ConfigurationError):
        Jobs("jobs.db")


async def test_the_jobs_of_a_connection_have_its_tls_password_and_prefix(start_redis, monkeypatch):
    server = start_redis(tls=True, password="s3cret/")
    async with acemq.connect(f"{server.url}?prefix=shop&lease=60", tls=Tls(ca_file=server.ca_file)) as mq:
        id = await run_one(mq.jobs())
    monkeypatch.setenv("SSL_CERT_FILE", server.ca_file)
    async with Jobs(f"{server.url}?prefix=shop") as same, Jobs(server.url) as other:
        assert ((await same.get(id)).state, await other.get(id)) == ("succeeded", None)


async def test_the_command_line_reads_and_changes_jobs(redis_url):
    where = "--jobs", redis_url, "--prefix", "shop"
    assert (await run("create", *where, "--json")).json["affected"] == 1
    async with Jobs(RedisJobStore(redis_url, prefix="shop")) as jobs:
        handle = await jobs.task("nothing")(lambda: None).enqueue()
        assert handle.id in (await run("ls", *where)).out
        for words in (["check"], ["queues"], ["cancel", handle.id], ["show", handle.id]):
            assert (await run(*words, *where)).code == 0
        assert await end_of(handle) == ("cancelled", 0)
    assert "no schemas" in (await run("ls", *where, "--schema", "x")).err


def test_a_closed_store_works_in_another_event_loop(redis_url):
    """JC-70"""
    store = RedisJobStore(redis_url)
    for _ in range(2):
        with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
            runner.run(run_one(Jobs(store)))


async def test_the_rights_in_the_manual_are_enough(redis_server):
    redis_server.execute(*f"ACL SETUSER jobs on >pass ~{PREFIX}* resetchannels &{PREFIX}* {RIGHTS}".split())
    await run_one(Jobs(redis_server.url.replace("//", "//jobs:pass@")))


# Refusals


@pytest.mark.parametrize("option", [{"max_active": 0}, {"max_active": 1.5}, {"prefix": "a{b}"}, {"prefx": "a"}])
def test_a_wrong_option_is_refused_by_name(option):
    with pytest.raises(ConfigurationError, match=next(iter(option))):
        RedisJobStore("redis://unused", **option)


async def test_an_unsuitable_server_is_refused_before_any_write(start_redis):
    plain, evicting = start_redis(), start_redis(maxmemory_policy="allkeys-lru")
    replica = start_redis(replica_of=plain)
    replica.await_replication_of(plain)
    for url, reason in {
        evicting.url: "noeviction",
        f"{evicting.url}?allow_eviction=true": "parts of jobs",
        replica.url: "is a replica",
        plain.url.replace("redis:", "redis+cluster:"): "a single server",
        f"{plain.url}99": "no database",
    }.items():
        with pytest.raises(ConfigurationError, match=reason):
            await RedisJobStore(url).open()
    assert contents(plain) == contents(evicting) == {}


async def test_a_volatile_policy_needs_no_option_as_no_key_expires(start_redis):
    server = start_redis(maxmemory_policy="volatile-lru")
    await run_one(Jobs(server.url))
    assert "expires=0" in server.info("keyspace")["db0"]


async def test_without_an_append_only_file_the_store_is_not_durable(start_redis, caplog):
    await run_one(jobs := Jobs(start_redis(appendonly="no").url + "?allow_loss=true"))
    assert not jobs.store.capabilities.durable
    assert "when this process ends" not in caplog.text


async def test_there_is_no_enqueue_in_a_transaction(cluster):
    async with cluster.tasks.engine.connect() as connection:
        with pytest.raises(CapabilityError):
            await cluster.tasks.once.enqueue_in(connection)


async def test_a_batch_beyond_a_limit_leaves_nothing(opened, redis_server):
    bench, small = await opened(redis_server.url), RedisJobStore(redis_server.url, max_active=2)
    before = contents(redis_server)
    with pytest.raises(JobRefusedError, match="smaller batches"):
        await bench.add(65, payload="x" * 1_000_000)
    with pytest.raises(StoreFullError):
        await small.insert([bench.job(lock="a", tags=("red",)) for _ in range(3)])
    await small.close()
    assert contents(redis_server) == before


async def test_the_retention_removes_the_suspensions_that_0_9_has_left_of_cancelled_jobs(bench, redis_server):
    store, indexes = bench.store, [f"{PREFIX}suspended", f"{PREFIX}suspended:q"]
    kept, dead, deleted, requeued = await bench.add(4)
    await store.settle([Snooze(job=run, delay=DAY, suspends=True) for run in await bench.run(4)])
    entries = redis_server.execute("ZRANGE", indexes[0], 0, -1)
    for job_id in (dead, deleted, requeued):
        await store.cancel(job_id, OPERATOR)
    await store.purge(Place.DEAD, [deleted], OPERATOR)
    await store.requeue([requeued], Requeue(), OPERATOR)
    for name in indexes:
        for entry in entries:
            redis_server.execute("ZADD", name, 0, entry)
    assert [(await store.purge_expired(Retention(), 3)).other for _ in range(4)] == [2, 2, 2, 0]
    assert [redis_server.execute("ZRANGE", name, 0, -1) for name in indexes] == [entries[:1]] * 2
    assert (await bench.get(kept)).view == "suspended"


async def test_a_newer_layout_is_left_alone(bench, redis_server):
    redis_server.execute("SET", f"{PREFIX}store:layout", msgspec.msgpack.encode({"job_store": 2}))
    with pytest.raises(SchemaMissingError, match="upgrade acemq"):
        await bench.add()
    assert redis_server.execute("DBSIZE") == 1


@pytest.mark.parametrize(
    "foreign",
    [("SET", "store:layout"), ("SET", "queue:q"), ("LPUSH", "task:t"), ("SET", "active:tag:red"), ("SADD", "groups")],
    ids=str,
)
async def test_a_step_that_meets_a_foreign_key_writes_nothing(bench, redis_server, foreign):
    redis_server.execute(foreign[0], PREFIX + foreign[1], "of another program")
    before = contents(redis_server)
    with pytest.raises(StoreUnavailableError, match="a key of another program") as refused:
        await bench.add(3, tags=("red",))
    assert not refused.value.transient
    assert contents(redis_server) == before


@pytest.mark.parametrize("command", ["mset", "unlink", "zadd", "zrem"])
async def test_a_step_without_the_right_to_one_of_its_writes_makes_none(bench, redis_server, command):
    await bench.add(dedupe=Dedupe("k", Until.DONE))
    job = await bench.run_one()
    before = contents(redis_server)
    redis_server.execute("ACL", "SETUSER", "default", f"-{command}")
    with pytest.raises(StoreUnavailableError, match="ACL SETUSER"):
        await bench.succeed(job)
    assert contents(redis_server) == before


async def test_a_pending_job_whose_key_was_deleted_blocks_no_other(cluster, redis_server):
    first, second, _ = await cluster.jobs.enqueue_many([cluster.tasks.once.call()] * 3)
    redis_server.execute("DEL", f"{PREFIX}job:{first.id}", f"{PREFIX}call:{second.id}")
    async with cluster.jobs.work("default", unreadable_after=0, concurrency=1):
        assert await cluster.worked_off() == {("unreadable", 0): 1, ("succeeded", 1): 1}
    assert [queue.pending for queue in await cluster.jobs.queues.all()] == [0]


# Bounds


@pytest.mark.parametrize(
    ("reason", "retention"), [(DeadReason.FATAL, Retention(dead=30 * DAY)), (DeadReason.CANCELLED, Retention())]
)
async def test_the_retention_leaves_only_the_records_of_names(bench, redis_server, reason, retention):
    value = EncodedResult("1", "application/json")
    first, second = await bench.add(2, lock="a", tags=("red",), node="n")
    await bench.add(after=(first, second), dedupe=Dedupe("k", HOUR))
    await bench.store.limit("q", Rate(9, per=HOUR), OPERATOR)
    await bench.fail(await bench.run_one(node="n"), timedelta())
    job = await bench.run_one(node="n")
    await bench.heartbeat(job)
    await bench.claim("k", job)
    await bench.store.record_step(job, "one", value)
    await bench.store.cancel(job.id, OPERATOR)
    await bench.settle(Succeed(job=job, completed=CompletedKey("k", HOUR), result=KeptResult(value, 999 * DAY)))
    await bench.bury(await bench.run_one(node="n"), reason=reason)

    await bench.forward(100 * DAY)
    await bench.store.recover(100)
    for _ in ("the jobs", "the indexes that are empty then"):
        await bench.store.purge_expired(retention, 100)

    left = {key.removeprefix(PREFIX) for key in contents(redis_server)}
    assert left == {"store:layout", "store:counts", "queues", "queue:q", "task:t", "rates", "rate:queue:q"}


@pytest.mark.full
async def test_the_commands_of_a_batch_do_not_grow_with_the_backlog(bench, redis_server):
    async def commands():
        await bench.add(200)
        redis_server.execute("CONFIG", "RESETSTAT")
        await bench.succeed(*await bench.run(200))
        return int(redis_server.info("stats")["total_commands_processed"])

    await bench.add(delay=DAY, lock="a")
    await commands()
    few = await commands()
    await bench.add(10_000, delay=DAY)
    await bench.add(2_000, lock="a")
    assert await commands() == few < 100


@pytest.mark.full
async def test_a_fetch_of_large_jobs_is_cut_short(bench):
    await bench.add(20, payload="x" * 1_000_000)
    assert [len(await bench.fetch(100)) for _ in range(2)] == [16, 4]


async def test_a_filter_without_an_index_reads_past_many_other_jobs(bench):
    wanted = []
    for task in "tut":
        wanted += await bench.add(2, task=task, created_by="amy")
        await bench.add(1_100, task=task)
        await bench.forward(SECOND)
    match = JobFilter(created_by="amy")
    first = await bench.store.page(Place.ACTIVE, match, None, 3)
    second = await bench.store.page(Place.ACTIVE, match, first.next, 3)
    assert ([job.id for job in (*first.rows, *second.rows)], second.next) == (wanted[::-1], None)
    assert (await bench.store.count(Place.ACTIVE, match, 100)).value == 6


async def test_recorded_steps_are_read_in_parts(bench):
    await bench.add()
    job, steps = await bench.run_one(), {f"é{number}": EncodedResult(str(number), "text") for number in range(450)}
    for name, result in reversed(steps.items()):
        await bench.store.record_step(job, name, result)
    assert await bench.store.steps(job.id) == steps


async def test_large_results_and_steps_are_read_in_parts(bench):
    ids, value = await bench.add(45), EncodedResult("x" * 250_000, "text")
    runs = await bench.run(45)
    for name in ids:
        await bench.store.record_step(runs[0], name, value)
    assert await bench.store.steps(runs[0].id) == dict.fromkeys(ids, value)
    await bench.settle(*(Succeed(job=run, result=KeptResult(value, timedelta(hours=1))) for run in runs))
    found = await bench.store.results(["unknown", *ids])
    assert {id: each.value for id, each in found.items()} == dict.fromkeys(ids, value)


async def test_each_new_connection_refuses_a_policy_that_deletes_any_key(start_redis):
    server = start_redis(maxmemory_policy="volatile-lru")
    async with Jobs(store := RedisJobStore(server.url, allow_eviction=True)):
        server.execute("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        server.execute("CLIENT", "KILL", "TYPE", "normal")
        with pytest.raises(StoreUnavailableError):  # it may still use the old connection
            await store.get("a")
        with pytest.raises(StoreUnavailableError, match="parts of jobs"):
            await store.get("a")
        server.execute("CONFIG", "SET", "maxmemory-policy", "noeviction")
        assert await store.get("a") is None


async def test_a_filter_may_name_a_time_in_the_far_future(redis_url):
    async with Jobs(store := RedisJobStore(redis_url)) as jobs:
        await jobs.task("nothing")(lambda: None).enqueue()
        far = await store.now() + 365 * 365 * DAY
        pages = [await store.page(Place.ACTIVE, JobFilter(**{end: far}), None, 9) for end in ("until", "since")]
        assert [len(page.rows) for page in pages] == [1, 0]


async def test_suspended_jobs_leave_room_for_new_ones(redis_server, opened):
    bench = await opened(redis_server.url)
    bench.store.capabilities = replace(bench.store.capabilities, max_active=1)
    (asleep,) = await bench.add()
    await bench.settle(Snooze(job=await bench.run_one(), delay=timedelta(days=1), suspends=True))
    await bench.add()
    await bench.succeed(await bench.run_one())
    await bench.store.signal(Signal(job_id=asleep, name="a", value=EncodedResult("1", "application/json")))
    with pytest.raises(StoreFullError):
        await bench.add()


def test_the_script_has_room_for_50_more_local_names(redis_server):
    source = "".join(f"local spare_{number}\n" for number in range(50)).encode() + SCRIPT.source
    digest = redis_server.execute("SCRIPT", "LOAD", source)  # Lua refuses to compile more than 200
    assert redis_server.execute("SCRIPT", "EXISTS", digest) == [1]
