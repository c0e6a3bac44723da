"""Wrong URLs, and servers that cannot be used."""

import asyncio
import re

import pytest
import trustme

import acemq
from acemq import Credentials, Tls, Topology
from acemq._drivers.redis import parse
from acemq.core.transport import ROUTED, ApplyMode, Published, Settled, TransportError, Verb
from acemq.errors import (
    AuthenticationError,
    BlockedError,
    CapabilityError,
    ConfigurationError,
    ConnectionFailedError,
    SecurityError,
)
from acemq.testing.conformance.workbench import outgoing
from tests.services.server import LOOPBACK
from tests.support.waiting import LIMIT_SECONDS, NEVER, at_once, refused_at_once, until
from tests.transports.redis.client import SECOND, key, numbered

RIGHTS = ["~acemq:*", "+@read", "+@write", "+@scripting", "+@connection", "-@dangerous", "+info", "+time"]


async def use(url, **options):
    async with acemq.connect(url, **options) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", b"x")
        return mq.capabilities


@pytest.mark.parametrize(
    ("url", "endpoint"),
    [
        ("redis://h", "h:6379/0"),
        ("rediss://u:p%40@[::1]:7/3?lease=5", "[::1]:7/3"),
        ("redis+sentinel://:p@a,b:1/main/2", "a:26379,b:1/main/2"),
        ("rediss+cluster://a,b:1/", "a:6379,b:1/0"),
    ],
)
def test_urls(url, endpoint):
    assert parse(url)[0].endpoint == endpoint


@pytest.mark.parametrize(
    ("url", "text"),
    [
        ("redis://", "no host"),
        ("redis://h:70000", "wrong port"),
        ("redis://user:hunter2", "wrong port"),
        ("redis://u:hunter2/x@h", "%2F"),
        ("redis://h/one", "must be a number"),
        ("redis://h/0\n", "white space"),
        ("redis://a,b", "several hosts"),
        ("redis+unix://h", "must be redis://"),
        ("redis+sentinel://h", "no service"),
        ("redis+cluster://h/1", "no database 1"),
        ("redis+cluster://h?replicas=1", "not supported on a cluster"),
        ("redis://h?prefix={a}", "prefix="),
        ("redis://h?lease=0.1", "lease="),
        ("redis://h?replica_wait=0", "replica_wait="),
        ("redis://h?allow_eviction=perhaps", "true or false"),
        ("redis://h?allow_loss=perhaps", "true or false"),
        ("redis://h?password=hunter2", "unknown"),
        ("redis://h?ssl_cert_reqs=none", "needs rediss://"),
        ("redis://h?sentinel_password=hunter2", r"needs redis\+sentinel"),
    ],
)
def test_wrong_url_is_refused_without_showing_the_password(url, text):
    with pytest.raises(ConfigurationError, match=text) as refusal:
        acemq.connect(url)
    assert "hunter2" not in str(refusal.value)


async def test_server_that_evicts_is_refused_unless_allowed(start_redis):
    server = start_redis(maxmemory_policy="allkeys-lru")
    with pytest.raises(ConfigurationError, match=r"maxmemory-policy allkeys-lru.*noeviction"):
        await use(server.url)
    assert server.execute("DBSIZE") == 0
    assert "allkeys-lru" in " ".join((await use(f"{server.url}?allow_eviction=true")).notes)


async def test_old_server_is_refused():
    async def answer(reader, writer):
        await reader.readuntil(b"INFO\r\n")
        writer.write(b"+OK\r\n+redis_version:6.0.16\r\n")
        writer.close()

    async with await asyncio.start_server(answer, LOOPBACK, 0) as server:
        with pytest.raises(ConnectionFailedError, match=r"version 6\.0\.16; upgrade to 6\.2"):
            await use(f"redis://{LOOPBACK}:{server.sockets[0].getsockname()[1]}")


async def test_replica_is_refused_and_its_primary_named(start_redis, redis_server):
    with pytest.raises(ConfigurationError, match=f"is a replica.*:{redis_server.port}"):
        await use(start_redis(replica_of=redis_server).url)


@pytest.mark.parametrize(
    ("url", "settings", "text"),
    [
        ("redis+cluster://{}", {}, "a single server; write redis://"),
        ("redis+sentinel://{}/main", {}, "a single server; write redis://"),
        ("redis://{}/16", {}, "no database with the number"),
        ("redis://{}", {"cluster_enabled": "yes"}, r"write redis\+cluster://"),
        ("redis://{}/1", {"cluster_enabled": "yes"}, r"write redis\+cluster://"),
    ],
)
async def test_url_that_does_not_fit_the_server(start_redis, url, settings, text):
    with pytest.raises(ConfigurationError, match=text):
        await use(url.format(f"{LOOPBACK}:{start_redis(**settings).port}"))


@pytest.mark.parametrize(
    ("settings", "durable", "note"),
    [
        ({"appendonly": "no"}, False, "loses all messages"),
        ({"appendfsync": "everysec"}, True, "last two seconds"),
        ({"appendfsync": "always"}, True, "survive a power failure"),
    ],
)
async def test_capabilities_say_what_the_server_keeps(start_redis, settings, durable, note):
    capabilities = await use(f"{start_redis(**settings).url}?allow_loss=true")
    assert capabilities.durable is durable
    assert note in capabilities.notes[0]


async def test_rights_of_the_manual_are_enough(redis_server, open_client):
    redis_server.execute("ACL", "SETUSER", "shop", "on", ">p", *RIGHTS)
    client = await open_client(redis_server.url, credentials=lambda: Credentials("shop", "p"))
    await client.fan_out("q")
    await client.send(b"x", exchange="x", delay=SECOND / 20)
    assert await client.drain() == [b"x"]
    assert await client.transport.delete("q")
    assert "appendfsync unknown" in client.transport.capabilities.notes[0]


@pytest.mark.parametrize("command", ["info", "eval", "time", "xadd", "blpop"])
async def test_missing_right_is_named_when_connecting(redis_server, command):
    redis_server.execute("ACL", "SETUSER", "shop", "on", ">p", *RIGHTS, f"-{command}")
    with pytest.raises(AuthenticationError, match=f"(?i){command}"):
        await use(redis_server.url, credentials=Credentials("shop", "p"))


async def test_password_in_the_url(start_redis):
    server = start_redis(password="a/b@c")
    await use(server.url)
    with pytest.raises(AuthenticationError):
        await use(f"redis://{LOOPBACK}:{server.port}")


async def test_certificates_are_checked(start_redis):
    server = start_redis(tls=True)
    await use(server.url, tls=Tls(ca_file=server.ca_file))
    for tls, setting in ((Tls(), "ca_file"), (Tls(ca_file=server.ca_file, server_name="mq.test"), "server_name")):
        with pytest.raises(SecurityError) as refusal:
            await use(server.url, tls=tls)
        assert refusal.value.setting == setting


async def test_only_the_right_authority_and_name_connect(start_redis, tmp_path):
    server, authority = start_redis(tls=True, password="hunter2"), trustme.CA()
    certificate = authority.issue_cert("mq.test")
    ca_file, pem, without_key = (str(tmp_path / name) for name in ("ca.pem", "server.pem", "client.pem"))
    authority.cert_pem.write_to_path(ca_file)
    certificate.private_key_and_cert_chain_pem.write_to_path(pem)
    certificate.cert_chain_pems[0].write_to_path(without_key)
    right = {"ca_file": ca_file, "server_name": "mq.test"}

    async def assert_refused(url, text, **tls):
        with pytest.raises((SecurityError, ConfigurationError), match=text) as refusal:
            await asyncio.wait_for(use(url, tls=Tls(**tls), connect_timeout=NEVER), LIMIT_SECONDS)
        assert "hunter2" not in str(refusal.value)
        assert "PRIVATE KEY" not in str(refusal.value)

    server.execute("CONFIG", "SET", "tls-cert-file", pem, "tls-key-file", pem)  # both at once need Redis 7
    await use(server.url, tls=Tls(**right))
    await assert_refused(server.url, "ca_file")
    await assert_refused(server.url, "server_name", ca_file=ca_file)
    await assert_refused(server.url, "ca_file", ca_file=server.ca_file, server_name="mq.test")
    await assert_refused(server.url, "key_file", **right, cert_file=without_key)
    await assert_refused(server.url.replace("rediss", "redis"), "rediss", **right)


async def test_server_with_only_tls_1_1_is_refused_at_once(start_redis):
    server = start_redis(tls=True)
    server.execute("CONFIG", "SET", "tls-protocols", "TLSv1.1")
    with pytest.raises(SecurityError, match="TLS"):
        await asyncio.wait_for(use(server.url, tls=Tls(ca_file=server.ca_file), connect_timeout=NEVER), LIMIT_SECONDS)


@pytest.mark.parametrize(
    "foreign",
    [
        ("SET", key("s0"), "x"),
        ("SADD", key("b"), "x"),
        ("HSET", key("m"), "a", "b"),
        ("SET", "acemq:t:{topology}:declarations", "x"),
        ("HSET", "acemq:t:{topology}:declarations", "a", "b"),
        ("HSET", "acemq:t:{topology}:declarations", "version", "1", "a", "b"),
    ],
)
async def test_key_of_another_program_is_named_and_nothing_is_written(redis_server, foreign):
    redis_server.execute(*foreign)
    with pytest.raises(ConnectionFailedError, match=r"another program.*another prefix") as refusal:
        await use(redis_server.url)
    assert foreign[1] in str(refusal.value)
    assert redis_server.execute("KEYS", "*") == [foreign[1]]
    await use(f"{redis_server.url}?prefix=other")


@pytest.mark.parametrize("name", ["b", "d", "dm"])
async def test_foreign_key_beside_a_queue_refuses_the_whole_publish(client, redis_server, name):
    redis_server.execute("SET", key(name), "x")
    assert {result.outcome for result in await client.publish(b"1", b"2")} == {Published.REFUSED}
    assert redis_server.execute("XLEN", key("s0")) == 0


@pytest.mark.parametrize("name", ["h", "t", "r", "w", "b"])
async def test_foreign_key_beside_a_queue_loses_no_message(client, redis_server, name):
    await client.send(b"x")
    redis_server.execute("SET", key(name), "x")
    with pytest.raises(TransportError, match="another program"):
        await client.take(1)
    redis_server.execute("DEL", key(name))
    assert await client.drain() == [b"x"]


@pytest.mark.parametrize("name", ["r", "w", "n", "o", "b"])
@pytest.mark.parametrize("verb", [Verb.ACCEPT, Verb.REQUEUE])
async def test_foreign_key_beside_a_queue_refuses_the_whole_settlement(client, redis_server, caplog, name, verb):
    await client.send(b"x")
    taken = await client.take(1)
    redis_server.execute("SET", key(name), "x")
    assert await client.settle(taken, verb) == {Settled.FAILED}
    assert re.search("settlements were refused.*another program", caplog.text)
    assert (redis_server.execute("XLEN", key("s0")), redis_server.execute("ZCARD", key("h"))) == (1, 1)
    redis_server.execute("DEL", key(name))
    assert await client.settle(taken, verb) == {Settled.DONE}


@pytest.mark.parametrize("name", ["h", "t", "w", "n", "o", "d", "dm", "b", "s0"])
async def test_fetch_and_purge_that_a_foreign_key_stops_change_nothing(client, redis_server, name):
    await client.declare("p", type="classic", priorities=2)
    await client.send(b"x", to="p", priority=1)
    await client.settle(await client.take(1, "p"), Verb.REQUEUE)
    redis_server.execute("SET", key(name, "p"), "x")
    with pytest.raises(TransportError, match="another program"):
        await client.take(1, "p")
    with pytest.raises(TransportError, match="another program"):
        await client.transport.purge("p")
    redis_server.execute("DEL", key(name, "p"))
    assert [each.deliveries for each in await client.take(1, "p")] == [2]


async def test_user_who_may_not_wait_for_replicas_is_refused_at_connect(redis_server):
    redis_server.execute("ACL", "SETUSER", "default", "-wait")
    with pytest.raises(AuthenticationError, match="'wait'"):
        await use(f"{redis_server.url}?replicas=1")
    assert redis_server.execute("XLEN", key("s0")) == 0
    await use(redis_server.url)


async def test_foreign_entries_do_not_stop_their_queue(client, redis_server):
    redis_server.execute("XADD", key("s0"), "*", "order", "17")
    redis_server.execute("XADD", key("s0"), "*", "e", "soon", "h", b"\xff", "p", "[]", "b", "odd")
    await client.send(b"good")
    found = [(each.body, bool(each.fault)) for each in await client.take(3)]
    assert found == [(b'{"order":"17"}', True), (b"odd", True), (b"good", False)]


async def test_full_memory_refuses_publishes_and_a_new_consumer_frees_it(client, open_client, redis_server):
    await client.send(*[bytes(100_000)] * 100)
    redis_server.execute("CONFIG", "SET", "maxmemory", "8mb")
    assert {result.outcome for result in await client.publish(*numbered(5))} == {Published.REFUSED}
    assert "OOM" in client.transport.state.blocked
    with pytest.raises(BlockedError, match="OOM"):
        await use(redis_server.url)
    consumer = await open_client(redis_server.url)
    assert await consumer.settle(await consumer.take(1), Verb.REQUEUE, headers={"a": 1}) == {Settled.DONE}
    assert len(await consumer.drain()) == 100
    await until(lambda: client.transport.state.blocked is None)
    await client.send(b"x")


@pytest.mark.full
async def test_publishes_that_fill_the_memory_are_stored_or_refused(client, redis_server):
    redis_server.execute("CONFIG", "SET", "maxmemory", "50mb")
    routed = []
    for first in range(0, 10_000, 50):
        batch = [body.ljust(10_000) for body in numbered(first, first + 50)]
        if set(results := await client.publish(*batch)) != {ROUTED}:
            break
        routed += batch
    assert all(each.outcome is Published.REFUSED and "OOM" in str(each.error) for each in results)
    assert await client.drain() == routed
    await client.send(b"x")


async def test_unsupported_options_are_refused_without_a_server(proxy, remote):
    proxy.swallow("to_server")
    before, topology = dict(proxy.taken), Topology().queue("p", type="classic", priorities=11)
    levels = await refused_at_once(lambda: remote.transport.apply(topology, ApplyMode.CREATE), CapabilityError)
    priority = await refused_at_once(lambda: remote.consume(options={"priority": 1}), CapabilityError)
    (result,) = await at_once(lambda: remote.transport.publish([outgoing("q")], within=SECOND, transaction=object()))
    assert isinstance(result.error, CapabilityError)
    for error, option in ((levels, "priorities=11"), (priority, "consumer priority"), (result.error, "transaction=")):
        assert option in str(error)
        assert "redis" in str(error)
    await asyncio.sleep(0.05)  # the proxy reads what is under way
    assert proxy.taken == before
