"""Logins, rights, names and sizes: each error names its cause, and no other message fails with it."""

import asyncio
import json
import threading
import time
from base64 import urlsafe_b64encode
from contextlib import closing, suppress
from urllib.parse import urlencode

import pytest
from confluent_kafka.admin import ConfigResource, ConfigSource

import acemq
from acemq import (
    AuthenticationError,
    BatchPublishError,
    CapabilityError,
    ConfigurationError,
    ConnectionFailedError,
    Credentials,
    MessageTooLargeError,
    Receipt,
    SecurityError,
    Topology,
    TopologyError,
    UnroutableError,
)
from acemq.ops.setup.doctor import run_checks
from acemq.testing.conformance import TcpFaults
from acemq.transports.kafka import cluster
from tests.services.kafka import ADMIN, GUEST
from tests.support.secret import PASSWORD
from tests.support.waiting import LIMIT, NEVER, until, until_async
from tests.transports.kafka.client import Inbox, advertised, results

pytestmark = pytest.mark.full


async def token():
    parts = {"alg": "none"}, {"sub": ADMIN, "iat": time.time() - 1, "exp": time.time() + 600}
    encoded = (urlsafe_b64encode(json.dumps(each).encode()).decode().rstrip("=") for each in parts)
    return Credentials(ADMIN, ".".join(encoded) + ".")


@pytest.mark.parametrize("way", ["plain", "scram-sha-512", "oauthbearer", "tls"])
async def test_each_way_to_log_in(way, kafka, other):
    url = f"{kafka.url_of(ADMIN)}?sasl={way}"
    if way == "tls":
        url = f"kafkas://127.0.0.1:{kafka.ports['TLS']}?tls_ca_file={kafka.ca_file}"
    options = {"credentials": token} if way == "oauthbearer" else {}
    async with acemq.connect(f"{url}&prefix={other.prefix}&partitions=1", **options) as mq:
        await mq.declare(Topology().queue("orders"))
        await mq.send("orders", 1)
        assert (await mq.pull("orders", int)).payload == 1


@pytest.mark.parametrize("source", ["function", "endpoint with a login", "endpoint with settings"])
async def test_oauth_sends_its_extensions(source, kafka, other):
    asked, sent = [], bytearray()

    async def give_token(reader, writer):
        head = await reader.readuntil(b"\r\n\r\n")
        asked.append(head + await reader.read(1_000))
        body = json.dumps({"access_token": (await token()).password}).encode()
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n")
        writer.write(b"Content-Length: %d\r\nConnection: close\r\n\r\n%b" % (len(body), body))
        writer.close()

    async def pass_on(reader, writer, seen):
        with suppress(OSError), closing(writer):
            while piece := await reader.read(65_536):
                seen += piece
                writer.write(piece)

    async def tap(reader, writer):
        answers, requests = await asyncio.open_connection("127.0.0.1", kafka.ports["SASL"])
        await asyncio.gather(pass_on(reader, requests, sent), pass_on(answers, writer, bytearray()))

    other.create("payments")
    provider, front = [await asyncio.start_server(each, "127.0.0.1") for each in (give_token, tap)]
    provider_port, front_port = (each.sockets[0].getsockname()[1] for each in (provider, front))
    settings = {"extensions": "logicalCluster=lkc-1,identityPoolId=pool-1"}
    if source != "function":
        settings |= {"method": "oidc", "token.endpoint.url": f"http://127.0.0.1:{provider_port}/token"}
    if source == "endpoint with settings":
        settings |= {"client.id": "shop", "client.secret": "open"}
    query = urlencode({f"sasl.oauthbearer.{name}": value for name, value in settings.items()})
    login = "shop:open@" if source == "endpoint with a login" else ""
    url = f"kafka://{login}127.0.0.1:{front_port}?sasl=oauthbearer&prefix={other.prefix}&{query}"
    async with provider, front, acemq.connect(url, **({"credentials": token} if source == "function" else {})) as mq:
        await mq.send("payments", 1)
    assert b"\x01logicalCluster=lkc-1\x01identityPoolId=pool-1\x01" in sent
    assert {b"Basic c2hvcDpvcGVu" in each for each in asked} == (set() if source == "function" else {True})


async def test_topics_get_only_settings_that_msk_serverless_takes(mq, other):
    await mq.declare(Topology().queue("orders", dead_letter=True).queue("own", exclusive=True))
    await mq.send("orders", 1, delay=60)
    asked = [ConfigResource("topic", other.prefix + name) for name in other.topics()]
    found = (each for settings in results(other.admin.describe_configs(asked)) for each in settings.values())
    given = {each.name for each in found if ConfigSource(each.source) is ConfigSource.DYNAMIC_TOPIC_CONFIG}
    assert given == {"cleanup.policy", "max.message.bytes", "retention.bytes", "retention.ms"}


async def test_a_client_certificate_and_scram_sha_256_over_tls(kafka, other):
    other.create("payments")
    query = f"sasl=scram-sha-256&tls_ca_file={kafka.ca_file}&prefix={other.prefix}"
    url = f"kafkas://{ADMIN}:{PASSWORD}@127.0.0.1:{kafka.ports['STRICT']}?{query}"
    async with acemq.connect(f"{url}&tls_cert_file={kafka.client_file}") as mq:
        await mq.send("payments", 1)
    assert len(other.read("payments")) == 1
    with pytest.raises(SecurityError, match="tls_cert_file"):
        await acemq.connect(url, connect_timeout=LIMIT)


async def test_running_clients_log_in_with_a_rotated_password(kafka, other):
    def readdress(piece, port):
        return piece.replace(advertised(kafka.ports["SASL"]), advertised(port))

    for kind in ("topic", "group"):
        other.allow_guest(kind, "", "all")
    password = "the first one"
    other.set_guests_password(password)
    query = f"sasl=scram-sha-512&prefix={other.prefix}&partitions=1&session_timeout=4"
    url = f"kafka://127.0.0.1:{kafka.ports['SASL']}?{query}"
    with TcpFaults(url, readdress=readdress) as network:
        async with acemq.connect(network.url, credentials=lambda: Credentials(GUEST, password)) as mq:
            await mq.declare(Topology().queue("orders"))
            await mq.consume("orders", int, (inbox := Inbox()).handle)
            await mq.send("orders", 1)
            await inbox.has(1)
            password = "the second one"
            other.set_guests_password(password)
            kafka.freeze()
            try:
                await asyncio.sleep(1.5)  # A commit is under way after that, and its client takes no new password.
                await network.cut()
            finally:
                kafka.freeze(False)

            async def is_sent():
                with suppress(acemq.PublishError):
                    return await mq.send("orders", 2)

            await until_async(is_sent, within=60)
            await until(lambda: 2 in inbox.payloads and other.offsets("orders", "orders")[0] >= 2, within=60)
        other.set_guests_password("the first one")  # This lets that client end.
        await until(lambda: not any(f"member of {other.prefix}" in each.name for each in threading.enumerate()))
    assert set(inbox.payloads) == {1, 2}


async def test_a_connection_that_cannot_work_is_refused_without_further_attempts(kafka):
    for url, error, text in (
        (kafka.url_of(ADMIN, "wrong") + "?sasl=scram-sha-512", AuthenticationError, "refuses the login"),
        (kafka.url_of(ADMIN) + "?sasl=scram-sha-256", AuthenticationError, "SCRAM-SHA-512"),
        (f"kafkas://127.0.0.1:{kafka.ports['TLS']}", SecurityError, "tls_ca_file"),
        (f"kafka://127.0.0.1:{kafka.ports['ASTRAY']}", ConnectionFailedError, f"{kafka.dead_port}.*advertised.listen"),
        (f"{kafka.url}?compresion.type=zstd", ConfigurationError, "compresion.type"),
    ):
        with pytest.raises(error, match=text):
            await acemq.connect(url, connect_timeout=NEVER)


async def test_a_wrong_advertised_address_is_named_if_the_client_learns_it_before_it_is_asked(kafka, monkeypatch):
    ask_nodes = cluster._ask_nodes

    def ask_late(*arguments):
        while ask_nodes(*arguments):
            pass
        return ()

    monkeypatch.setattr(cluster, "_ask_nodes", ask_late)
    with pytest.raises(ConnectionFailedError, match=f"{kafka.dead_port}.*advertised.listeners"):
        await acemq.connect(f"kafka://127.0.0.1:{kafka.ports['ASTRAY']}")


async def test_a_misspelt_topic_is_named_and_not_created(mq, other):
    with pytest.raises(UnroutableError, match="paymnets"):
        await mq.send("paymnets", 1, timeout=NEVER)
    with pytest.raises(TopologyError, match=f"no topic '{other.prefix}paymnets'"):
        await mq.ordered("fraud", int).reading(f"{other.prefix}paymnets").declare()
    assert other.topics() == {}


async def test_a_name_that_kafka_cannot_have_is_refused_at_the_declaration(mq, other):
    await mq.declare(Topology().queue("a.b").exchange("news"))
    other.create("x.y")
    topics = other.topics()
    long = "n" * (245 - len(other.prefix))
    reasons = {"a:b": "letters", "ä": "letters", long: r"\.parked", "x_y": "collides", "news": "share"}
    for name, reason in (reasons | {"a.b.retry": "share"}).items():
        with pytest.raises(TopologyError, match=reason):
            await mq.declare(Topology().queue("good").queue(name))
        assert not await mq.exists(name)
    with pytest.raises(TopologyError, match="share"):
        await mq.declare(Topology().queue("c.d").queue("c_d"))
    assert other.topics() == topics


async def test_only_the_message_that_is_too_large_fails(url, other):
    other.create("small", settings={"max.message.bytes": "2000"})
    bodies = [bytes([number]) * (3_000 if number == 5 else 1_000) for number in range(11)]
    async with acemq.connect(f"{url}&linger.ms=50") as mq:
        with pytest.raises(BatchPublishError) as failure:
            await mq.send_many("small", bodies)
        await mq.send("small", b"later")
    outcomes = failure.value.results
    assert [type(each) for each in outcomes] == [Receipt] * 5 + [MessageTooLargeError] + [Receipt] * 5
    assert "max.message.bytes" in str(outcomes[5])
    assert [each.value() for each in other.read("small")] == [*bodies[:5], *bodies[6:], b"later"]


async def test_a_dead_letter_has_room_for_its_headers(mq, other):
    await mq.declare(Topology().queue("orders", dead_letter=True))
    other.settings["message.max.bytes"] = 2_000_000
    other.write("orders", bytes(1_048_500))
    await (await mq.pull("orders", bytes)).reject("a long reason " * 50)
    (letter,) = other.read("orders.dlq")
    assert len(letter.value()) == 1_048_500
    assert b"a long reason" in dict(letter.headers())["x-acemq-error"]


async def test_a_publisher_needs_only_the_right_to_write(kafka, other):
    for name in ("open", "seen", "closed"):
        other.create(name)
    other.allow_guest("topic", "open", "write")
    other.allow_guest("topic", "seen", "describe")
    async with acemq.connect(f"{kafka.url_of(GUEST)}?prefix={other.prefix}") as mq:
        for name, right in (("closed", "describe"), ("seen", "write to")):
            with pytest.raises(acemq.AcemqError, match=f"right to {right} topic '{other.prefix}{name}'"):
                await mq.send(name, 1)
            await mq.send("open", 1, headers={"city": "Köln"})
        assert (await mq.health()).status == "up"
    assert [(each.value(), dict(each.headers())["city"]) for each in other.read("open")] == [
        (b"1", "Köln".encode())
    ] * 2


async def test_a_service_whose_topics_exist_needs_no_right_to_create_or_to_read_settings(kafka, other):
    for name in ("acemq.topology", "orders", "orders.retry", "orders.dlq", "orders.parked"):
        other.create(name)
    other.allow_guest("topic", "", "read", "write")
    inbox = Inbox()
    async with acemq.connect(f"{kafka.url_of(GUEST)}?prefix={other.prefix}") as mq:
        await mq.declare(Topology().queue("orders"))
        with pytest.raises(AuthenticationError, match=f"right to create topic '{other.prefix}more"):
            await mq.declare(Topology().queue("more"))
        with pytest.raises(AuthenticationError, match=f"group '{other.prefix}orders'"):
            await mq.consume("orders", int, inbox.handle)
        other.allow_guest("group", "orders", "read")
        await mq.send("orders", 1)
        async with mq.consume("orders", int, inbox.handle):
            await inbox.has(1)


async def test_a_consumer_names_the_topic_that_it_may_not_read(kafka, other, caplog):
    topic = other.create("payments")
    other.allow_guest("topic", "payments", "describe")
    for kind, beginning in (("topic", "acemq"), ("topic", "fraud"), ("group", "fraud")):
        other.allow_guest(kind, beginning, "all")
    async with acemq.connect(f"{kafka.url_of(GUEST)}?prefix={other.prefix}") as mq:
        await (await mq.ordered("fraud", int).reading(topic).declare()).consume((inbox := Inbox()).handle)
        await until(lambda: f"right to read topic '{topic}'" in caplog.text)
        other.allow_guest("topic", "payments", "read")
        other.write("payments", b"1")
        await inbox.has(1)


async def test_what_kafka_lacks_is_refused_by_name(mq):
    await mq.declare(Topology().queue("orders"))
    calls = {
        "partitions=1": lambda: mq.consume("orders", int, Inbox().handle, exclusive=True),
        "priority=1": lambda: mq.send("orders", 1, priority=1),
        "transaction": lambda: mq.send("orders", 1, transaction=object()),
        "max_length=": lambda: mq.declare(Topology().queue("short", max_length=1)),
        "ttl=": lambda: mq.declare(Topology().queue("brief", ttl=1)),
        "auto_delete": lambda: mq.declare(Topology().queue("brief", auto_delete=True)),
        "stream": lambda: mq.declare(Topology().stream("audit")),
        r"jobs\(\)": mq.jobs,
    }
    for named, call in calls.items():
        with pytest.raises(CapabilityError, match=named):
            await call()


async def test_the_doctor_warns_of_settings_that_can_lose_messages(mq, url, other):
    other.create("orders.dlq")
    risky = {"unclean.leader.election.enable": True, "retention.ms": 60_000}
    await mq.declare(Topology().queue("orders", dead_letter=True, native={"kafka": risky}))
    report = await run_checks(url, within=LIMIT)
    warnings = [each.detail.replace(other.prefix, "") for each in report.checks if each.verdict != "ok"]
    beginnings = (
        "acemq.topology, orders, orders.dlq and 2 more: one replica",
        "orders: unclean.leader.election.enable=true",
        "orders: retention.ms is under a day",
        "orders.dlq: cleanup.policy=delete",
    )
    assert all(each.startswith(beginning) for each, beginning in zip(warnings, beginnings, strict=True)), warnings
