"""Finding a primary and logging in, as servers are deployed."""

import asyncio
import socket
from datetime import timedelta

import pytest

import acemq
from acemq import Credentials, RedisIdempotencyStore, RedisPayloadStore
from acemq._drivers.redis import connection
from acemq.connection import runtime_of
from acemq.core.transport import AccessDenied
from acemq.jobs import Jobs
from acemq.ops.setup.doctor import run_checks
from tests.services.server import LOOPBACK
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until

pytestmark = pytest.mark.services

HOUR = timedelta(hours=1)


async def use_everything(url):
    async with acemq.connect(url) as mq, mq.jobs() as inherited, Jobs(url) as jobs:
        assert [await each.get("none") for each in (inherited, jobs)] == [None, None]
        notes = mq.capabilities.notes
    async with RedisIdempotencyStore(url), RedisPayloadStore(url):
        return notes


def warnings(caplog, text):
    return [each for each in caplog.records if each.levelname == "WARNING" and text in each.getMessage()]


async def test_a_url_names_the_authority_and_the_certificate_of_the_client(start_redis, caplog):
    server = start_redis(tls=True, tls_auth_clients="yes")
    await use_everything(f"{server.url}?ssl_ca_certs={server.ca_file}&ssl_certfile={server.cert_file}")
    assert not warnings(caplog, "")


async def test_an_unchecked_certificate_is_reported_by_every_user(start_redis, caplog):
    server = start_redis(tls=True)
    with pytest.raises(acemq.SecurityError, match=r"\?tls_ca_file="):
        await acemq.connect(server.url)
    url = f"{server.url}?ssl_cert_reqs=none"
    assert any("No certificate is checked" in note for note in await use_everything(url))
    assert len(warnings(caplog, "is not checked")) == 5
    report = await run_checks(url, None, within=LIMIT)
    assert any("certificate is not checked" in check.detail for check in report.checks)


async def test_plain_text_to_another_machine_is_reported_by_every_user(redis_url, caplog, monkeypatch):
    # The name counts as another machine. It leads to the loopback, so that the test sends nothing elsewhere.
    look_up = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *rest, **options: look_up(LOOPBACK, *rest, **options))
    await use_everything(redis_url.replace(LOOPBACK, "redis.example"))
    assert len(warnings(caplog, "redis.example is not encrypted")) == 5


async def test_a_sentinel_user_needs_neither_info_nor_subscribe(redis_sentinels, caplog):
    rights = ("-@all", "+ping", "+sentinel")
    redis_sentinels.sentinel.execute("ACL", "SETUSER", "app", "on", ">hunter2", *rights)
    redis_sentinels.sentinel.execute("ACL", "SETUSER", "default", "off")
    url = f"{redis_sentinels.url}?sentinel_user=app&sentinel_password=hunter2"
    async with acemq.connect(url):
        await until(lambda: warnings(caplog, "+subscribe"))
    await use_everything(url)
    assert "hunter2" not in caplog.text


async def test_the_rights_of_the_manual_let_a_client_hear_of_failovers(redis_sentinels):
    sentinel = redis_sentinels.sentinel
    rights = ["+ping", "+sentinel|get-master-addr-by-name", "+subscribe", "&+switch-master"]
    sentinel.execute("ACL", "SETUSER", "app", "on", ">p", *rights)
    async with acemq.connect(f"{redis_sentinels.url}?sentinel_user=app&sentinel_password=p"):
        await until(lambda: "user=app" in sentinel.execute("CLIENT", "LIST", "TYPE", "pubsub"))


@pytest.mark.parametrize("group", full_after(1, ["redis_sentinels", "redis_cluster"]))
async def test_a_silent_source_does_not_delay_the_next(group, request, monkeypatch):
    monkeypatch.setattr(connection, "CONNECT_SECONDS", 3600)
    monkeypatch.setattr(connection, "REPLY_SECONDS", 3600)
    scheme, _, hosts = request.getfixturevalue(group).url.partition("://")
    with socket.create_server((LOOPBACK, 0)) as silent:
        async with acemq.connect(f"{scheme}://{LOOPBACK}:{silent.getsockname()[1]},{hosts}") as mq:
            assert not await runtime_of(mq).transport.exists("q")


@pytest.mark.full
async def test_callers_of_a_store_share_refused_logins(redis_server):
    asked = []

    async def credentials():
        asked.append(None)
        return Credentials("shop", "p")

    store = RedisIdempotencyStore(redis_server.url, credentials=credentials)

    async def call_for_a_second():
        end = asyncio.get_running_loop().time() + 1
        while asyncio.get_running_loop().time() < end:
            with pytest.raises(AccessDenied):
                await store.claim("m", lease=HOUR)

    await asyncio.gather(*(call_for_a_second() for _ in range(10)))
    assert len(asked) <= 12
    redis_server.execute("ACL", "SETUSER", "shop", "on", ">p", "~*", "+@all")
    async with store:
        assert (await store.claim("m", lease=HOUR)).answer == "claimed"
