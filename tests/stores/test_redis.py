"""The idempotency store and the payload store in Redis. `test_claims.py` has what holds for every idempotency store."""

import asyncio
import subprocess
import sys
from datetime import timedelta

import pytest

import acemq
from acemq import (
    ClaimCheckCodec,
    ConfigurationError,
    DecodeError,
    JsonCodec,
    PayloadStoreError,
    RedisIdempotencyStore,
    RedisPayloadStore,
    RetryPolicy,
    Topology,
)
from acemq.core.transport import Blocked, TransportError
from tests.support.proxy import Proxy
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

HOUR = timedelta(hours=1)
each_store = pytest.mark.parametrize("store_class", [RedisIdempotencyStore, RedisPayloadStore])


@pytest.fixture(params=full_after(1, ["redis_url", "redis_cluster_url"]))
def url(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
async def claims(redis_url):
    async with RedisIdempotencyStore(redis_url) as store:
        yield store


@pytest.fixture
async def payloads(redis_url):
    async with RedisPayloadStore(redis_url) as store:
        yield store


async def until_reconnected(claims):
    async def answers():
        try:
            await claims.release("unknown", 1)
        except TransportError:
            return False
        return True

    await until_async(answers)


@pytest.mark.full
async def test_two_consumers_with_their_own_connections_handle_each_id_once(mq, url):
    handled = []

    async def handle(message):
        handled.append(message.payload)

    def consume(store):
        return mq.consume("q", int, handle, idempotency=acemq.Idempotency(store=store, put_back_after=timedelta()))

    await mq.declare(Topology().queue("q"))
    async with RedisIdempotencyStore(url) as a, RedisIdempotencyStore(url) as b, consume(a) as one, consume(b) as other:
        for number in sorted([*range(30)] * 2):
            await mq.send("q", number, message_id=f"{{{number}}}ü")
        await until(lambda: one.counters.duplicates + other.counters.duplicates == 30)
    assert sorted(handled) == [*range(30)]


async def test_a_late_handler_confirms_unless_its_claim_was_taken_over(claims):
    late, lost = [await claims.claim(key, lease=timedelta(microseconds=1)) for key in ("late", "lost")]

    async def is_taken_over():
        return (await claims.claim("lost", lease=HOUR)).answer == "claimed"

    await until_async(is_taken_over)
    assert not await claims.confirm("lost", lost.token, retention=HOUR)
    assert await claims.confirm("late", late.token, retention=timedelta.max)
    assert not await claims.release("late", late.token)
    assert (await claims.claim("late", lease=HOUR)).answer == "duplicate"


async def test_every_claim_expires(claims, redis_server):
    hours = {"abandoned": 3, "renewed": 6, "released": 1, "confirmed": 24}
    tokens = {key: (await claims.claim(key, lease=2 * HOUR)).token for key in hours}
    await claims.renew("renewed", tokens["renewed"], lease=5 * HOUR)
    await claims.release("released", tokens["released"])
    await claims.confirm("confirmed", tokens["confirmed"], retention=24 * HOUR)
    assert {key: round(redis_server.execute("TTL", f"acemq:idempotency:{key}") / 3600) for key in hours} == hours
    assert redis_server.execute("DBSIZE") == 4


async def test_claims_and_payloads_survive_a_killed_server(claims, payloads, redis_server):
    done, running = [await claims.claim(key, lease=HOUR) for key in ("done", "running")]
    await claims.confirm("done", done.token, retention=HOUR)
    key = await payloads.put(b"scan")
    await asyncio.to_thread(redis_server.kill)
    await asyncio.to_thread(redis_server.start)
    await until_reconnected(claims)
    assert (await claims.claim("done", lease=HOUR)).answer == "duplicate"
    assert await claims.renew("running", running.token, lease=HOUR)
    assert await payloads.get(key) == b"scan"


async def test_a_token_from_before_a_flush_changes_nothing(claims, redis_server):
    old = await claims.claim("m", lease=HOUR)
    redis_server.execute("FLUSHALL")
    redis_server.execute("SCRIPT", "FLUSH")
    assert (await claims.claim("m", lease=HOUR)).token > old.token
    assert not await claims.confirm("m", old.token, retention=HOUR)


async def test_a_full_server_refuses_new_entries_and_lets_handlers_finish(claims, payloads, redis_server):
    running = await claims.claim("running", lease=HOUR)
    redis_server.execute("CONFIG", "SET", "maxmemory", 1)
    with pytest.raises(Blocked, match="OOM"):
        await claims.claim("new", lease=HOUR)
    with pytest.raises(PayloadStoreError, match="OOM"):
        await ClaimCheckCodec(JsonCodec(), payloads, threshold=0).encode("scan")
    assert await claims.renew("running", running.token, lease=HOUR)
    assert await claims.confirm("running", running.token, retention=HOUR)
    assert (await claims.claim("running", lease=HOUR)).answer == "duplicate"
    assert redis_server.execute("DBSIZE") == 1


async def test_a_key_of_another_program_is_reported_and_left_alone(claims, redis_server):
    redis_server.execute("SET", "acemq:idempotency:m", "theirs")
    with pytest.raises(TransportError, match="key of another program"):
        await claims.claim("m", lease=HOUR)
    assert redis_server.execute("GET", "acemq:idempotency:m") == "theirs"


async def test_a_megabyte_goes_through_retry_dead_letter_and_replay_as_its_key(url, name):
    big, seen = "x" * 2**20, []

    async def handle(message):
        seen.append((message.payload == big, len(message.body)))
        if len(seen) < 3:
            raise ValueError

    async with (
        RedisPayloadStore(url) as store,
        acemq.connect(f"memory://{name}", codec=ClaimCheckCodec(JsonCodec(), store)) as mq,
    ):
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", str, handle, retry=RetryPolicy.fixed(2, timedelta())) as consumer:
            await mq.send("q", big)
            await until(lambda: consumer.counters.dead_lettered == 1)
            await mq.replay("q.dlq").run()
            await until(lambda: len(seen) == 3)
    assert seen == [(True, 39)] * 3


async def test_a_deleted_payload_is_fatal_and_a_server_that_is_down_is_not(payloads, redis_server):
    codec = ClaimCheckCodec(JsonCodec(), payloads, threshold=0)
    body = await codec.encode("scan")
    for _ in range(2):
        await payloads.delete(codec.key_of(body))
    with pytest.raises(DecodeError, match="is not in the payload store"):
        await codec.decode(body, str)
    redis_server.kill()
    with pytest.raises(PayloadStoreError):
        await codec.decode(body, str)


async def test_payloads_expire_only_with_a_retention(payloads, redis_server):
    empty = await payloads.put(b"")
    assert await payloads.get(empty) == b""
    assert redis_server.execute("TTL", f"acemq:payload:{empty}") == -1
    async with RedisPayloadStore(f"{redis_server.url}?prefix=shop", retention=HOUR) as store:
        assert 3000 < redis_server.execute("TTL", f"shop:payload:{await store.put(b'scan')}") <= 3600


async def test_a_key_cannot_lead_to_another_prefix(payloads, redis_url):
    async with RedisPayloadStore(redis_url, prefix="acemq:payload:other") as other:
        key = await other.put(b"theirs")
    for wrong in (key, f"other:payload:{key}", "", "*", "\ud800"):
        with pytest.raises(KeyError):
            await payloads.get(wrong)


async def test_cancelled_calls_leave_no_reply_to_other_calls(payloads, redis_server):
    keys = [await payloads.put(bytes([number])) for number in range(100)]
    async with (
        Proxy("127.0.0.1", redis_server.port) as proxy,
        RedisPayloadStore(redis_server.url_through(proxy.port)) as store,
    ):
        proxy.delay(0.05)
        calls = [asyncio.create_task(store.get(key)) for key in keys]
        await asyncio.sleep(0)  # each call has sent its command
        for call in calls[::2]:
            assert call.cancel()
        assert b"".join(await asyncio.gather(*calls[1::2])) == bytes(range(1, 100, 2))


async def test_other_event_loops_can_use_a_store_without_closing_it(payloads):
    def send(url):
        with acemq.blocking.connect(url, codec=ClaimCheckCodec(JsonCodec(), payloads, threshold=0)) as mq:
            mq.declare(Topology().queue("q"))
            mq.send("q", "scan")

    await asyncio.to_thread(send, "memory://")
    for _ in range(2):
        key = await asyncio.to_thread(asyncio.run, payloads.put(b"scan"))
        assert await payloads.get(key) == b"scan"


async def test_a_volatile_policy_is_refused_where_the_keys_have_a_time_to_live(start_redis):
    url, day = start_redis(maxmemory_policy="volatile-lru").url, timedelta(days=1)
    for store in (RedisIdempotencyStore(url), RedisPayloadStore(url, retention=day)):
        with pytest.raises(ConfigurationError, match="deletes this store's keys first"):
            async with store:
                pass
    async with RedisPayloadStore(url), RedisIdempotencyStore(url, allow_eviction=True):
        pass


@each_store
async def test_a_server_that_evicts_is_refused_unless_that_is_allowed(store_class, start_redis):
    url = start_redis(maxmemory_policy="allkeys-lru").url
    with pytest.raises(ConfigurationError, match="noeviction"):
        async with store_class(url):
            pass
    async with store_class(url, allow_eviction=True), store_class(f"{url}?allow_eviction=true"):
        pass


@each_store
@pytest.mark.parametrize(
    ("address", "options", "text"),
    [
        ("amqp://host", {}, "must be redis://"),
        (object(), {}, "URL"),
        ("redis://host", {"prefix": "{a}"}, "prefix="),
        ("redis://host", {"prefx": "a"}, "'prefx' of this store is unknown"),
        ("redis://host?replicas=1", {}, "'replicas' of this store is unknown"),
        ("redis://host?allow_eviction=maybe", {}, "true or false"),
        ("redis://host", {"retention": "30"}, "retention"),
    ],
)
def test_bad_input_is_refused_without_connecting(store_class, address, options, text):
    with pytest.raises(ConfigurationError, match=text):
        store_class(address, **options)


@pytest.mark.full
def test_without_the_extra_only_the_use_of_a_store_fails():
    program = "import sys; sys.modules['redis'] = None; from acemq import *; "
    program += "print('imported'); from acemq import RedisPayloadStore"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert done.stdout == "imported\n"
    assert "acemq[redis]" in done.stderr


async def test_each_call_survives_a_lost_reply(redis_server):
    async with Proxy("127.0.0.1", redis_server.port) as proxy:
        url = redis_server.url_through(proxy.port)

        async def losing_the_reply(call):
            was_cut = proxy.cut_after(1, "to_client")
            result = await call
            assert was_cut.is_set()
            return result

        async with RedisIdempotencyStore(url) as claims:
            first = await losing_the_reply(claims.claim("m", lease=HOUR))
            assert (await claims.claim("m", lease=HOUR)).answer == "in_progress"
            assert await losing_the_reply(claims.renew("m", first.token, lease=HOUR))
            assert await losing_the_reply(claims.release("m", first.token))
            second = await losing_the_reply(claims.claim("m", lease=HOUR))
            assert not await losing_the_reply(claims.confirm("m", first.token, retention=HOUR))
            assert await losing_the_reply(claims.confirm("m", second.token, retention=HOUR))
            assert (await claims.claim("m", lease=HOUR)).answer == "duplicate"
        async with RedisPayloadStore(url) as payloads:
            key = await losing_the_reply(payloads.put(b"scan"))
            assert await losing_the_reply(payloads.get(key)) == b"scan"


async def test_the_next_claim_continues_one_whose_caller_got_no_token(claims, redis_server):
    async with Proxy("127.0.0.1", redis_server.port) as proxy:
        async with RedisIdempotencyStore(redis_server.url_through(proxy.port)) as remote:
            proxy.swallow("to_client")
            claiming = asyncio.create_task(remote.claim("m", lease=HOUR))
            await until(lambda: redis_server.execute("DBSIZE"))
            claiming.cancel()
            await asyncio.wait([claiming])
            proxy.release()
            assert (await claims.claim("m", lease=HOUR)).answer == "in_progress"
            answers = await asyncio.gather(*(remote.claim("m", lease=HOUR) for _ in range(2)))
            assert [each.answer for each in answers] == ["claimed", "in_progress"]
