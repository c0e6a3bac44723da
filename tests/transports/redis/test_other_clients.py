"""URLs, drivers and data of other clients, and servers as hosting providers set them up."""

import asyncio
import subprocess
import sys
from contextlib import suppress
from datetime import timedelta

import pytest

import acemq
from acemq import RedisIdempotencyStore
from acemq.core.transport import NotConnected, TransportError
from acemq.errors import AuthenticationError, ConfigurationError, StoreUnavailableError
from acemq.jobs import Jobs
from tests.services.server import LOOPBACK
from tests.support.proxy import Proxy
from tests.support.waiting import until
from tests.transports.redis.client import key


@pytest.mark.parametrize("use", [acemq.connect, Jobs])
@pytest.mark.parametrize(
    ("url", "text"),
    [
        ("redis://h:6380,password=hunter2,ssl=True", "a setting in place of a host"),
        ("redis://hunter2@h", ":password@"),
        ("redis://h?password=hunter2", "user:password@host"),
        ("redis://h?db=1", "redis://host/1"),
        ("redis://h?ssl=true", "with rediss"),
        ("rediss://h?ssl_ca_path=/etc/ssl", "tls_ca_file"),
        ("redis://h?prefix=a&prefix=b", "twice"),
        ("redis://[a..b]", "no host"),
        ("redis://:hunter2@a/0;redis://:hunter2@b/0", "several URLs"),
        ("sentinel://:hunter2@a;sentinel://:hunter2@b", r"redis\+sentinel://"),
        ("valkeys://:hunter2@h", "(mean|with) rediss"),
    ],
)
def test_error_says_how_to_write_the_url(use, url, text):
    with pytest.raises(ConfigurationError, match=text) as refusal:
        use(url)
    assert "hunter2" not in str(refusal.value)


@pytest.mark.full
@pytest.mark.parametrize(
    ("module", "text"), [("VERSION, __version__ = (3, 5, 3), '3.5.3'", "3.5.3 is older"), ("", "acemq[redis]")]
)
def test_with_another_module_named_redis_only_its_use_fails(tmp_path, module, text):
    (tmp_path / "redis.py").write_text(module)
    program = (
        "import sys; sys.path[:0] = sys.argv[1:]; from acemq import *; print('imported'); "
        "from acemq.jobs import Jobs; Jobs('redis://h')"
    )
    done = subprocess.run([sys.executable, "-c", program, tmp_path], capture_output=True, text=True, check=False)
    assert done.stdout == "imported\n"
    assert text in done.stderr.splitlines()[-1]


async def test_entry_id_that_is_no_time_does_not_spoil_later_messages(client, redis_server):
    redis_server.execute("XADD", key("s0"), f"{2**62}-0", "b", "foreign")
    await client.send(b"good")
    assert [(each.body, each.fault) for each in await client.take(2)] == [(b"foreign", None), (b"good", None)]


@pytest.mark.parametrize("field", ["state", "other"])
async def test_claim_leaves_a_foreign_hash_unchanged(redis_server, field):
    redis_server.execute("HSET", "acemq:idempotency:k", field, "x")
    async with RedisIdempotencyStore(f"{redis_server.url}?allow_eviction=0") as claims:
        with pytest.raises(TransportError, match="another program"):
            await claims.claim("k", lease=timedelta(seconds=1))
    assert redis_server.execute("HGETALL", "acemq:idempotency:k") == [field, "x"]


async def test_job_store_names_a_key_that_it_cannot_decode(redis_server):
    redis_server.execute("SET", "{acemq:jobs}:job:a", "é")
    async with Jobs(redis_server.url) as jobs:
        with pytest.raises(StoreUnavailableError, match=r"another program.*:job:a"):
            await jobs.get("a")


async def test_no_advice_to_use_tls_after_the_server_has_answered_without_it(redis_server):
    async with (
        Proxy(LOOPBACK, redis_server.port) as proxy,
        acemq.connect(redis_server.url_through(proxy.port)) as mq,
        await asyncio.start_server(lambda _, writer: writer.close(), LOOPBACK) as closing,
    ):
        proxy.lead_to(closing.sockets[0].getsockname()[1])
        accepted = proxy.accepted
        proxy.cut()
        await until(lambda: proxy.accepted > accepted + 1)
        error = mq.state.last_error
    assert error
    assert "TLS" not in error


async def test_plain_url_for_a_server_with_tls(start_redis):
    with pytest.raises(NotConnected, match="begin the URL with rediss"):
        async with RedisIdempotencyStore(f"redis://{LOOPBACK}:{start_redis(tls=True).port}"):
            pass


@pytest.mark.parametrize(
    ("use", "replies", "error", "text"),
    [
        (RedisIdempotencyStore, b"-DENIED Redis is running in protected mode", NotConnected, "protected mode"),
        (RedisIdempotencyStore, b"-ERR max number of clients reached", NotConnected, "max number of clients"),
        (acemq.connect, b"+OK\r\n-ERR unknown command 'INFO'", AuthenticationError, "lacks a command.*INFO"),
        (acemq.connect, b"+OK\r\n+redis_version:7.2.0", ConfigurationError, r"does not report.*\?allow_eviction=true"),
        (acemq.connect, b"+OK\r\n#f", ConfigurationError, "does not answer INFO as Redis does"),
        (RedisIdempotencyStore, b"%1\r\n*0\r\n:1", NotConnected, "unhashable"),
    ],
)
async def test_error_has_the_reason_of_the_server(use, replies, error, text):
    async def answer(reader, writer):
        await reader.readuntil(b"INFO\r\n")
        writer.write(replies + b"\r\n")
        with suppress(ConnectionResetError):  # A client that gives up resets its connection.
            if await reader.read(100):  # CONFIG GET
                writer.write(b"*0\r\n")
        writer.close()
        ended.set()

    ended = asyncio.Event()
    async with await asyncio.start_server(answer, LOOPBACK, 0) as server:
        with pytest.raises(error, match=text):
            async with use(f"redis://{LOOPBACK}:{server.sockets[0].getsockname()[1]}"):
                pass
        await ended.wait()


async def test_a_server_with_too_many_clients_is_named_as_such_each_time(start_redis):
    server = start_redis()
    async with RedisIdempotencyStore(server.url):
        server.execute("CONFIG", "SET", "maxclients", "1")
        for _ in range(20):
            with pytest.raises(NotConnected, match=r"max number of clients reached$"):
                async with RedisIdempotencyStore(server.url):
                    pass


async def test_jobs_are_not_advised_to_allow_a_policy_that_they_refuse(start_redis):
    with pytest.raises(ConfigurationError, match="would delete parts of jobs"):
        async with Jobs(start_redis(maxmemory_policy="allkeys-lru").url):
            pass
