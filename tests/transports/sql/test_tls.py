"""Over TLS the certificate decides: PostgreSQL and MariaDB with certificates of their own, by each driver."""

import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest
import trustme

import acemq
from acemq import AceMQ, Credentials, Message, SecurityError, Tls, Topology
from acemq.core.security.tls import ALLOW_DEVELOPMENT
from acemq.errors import ConnectionFailedError
from acemq.jobs.stores.sql import DbJobStore
from acemq.stores.sql import DbIdempotencyStore, DbOutboxStore
from tests.services import Database, MariaDB, PostgreSQL
from tests.services.databases import account_of, with_login
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, NEVER, until
from tests.transports.tls import is_refused_at_once

USER = Credentials("secured", "hush")
"""Whom the server lets in over TLS only."""


class Secured:
    """A server, the authority that has signed its certificate for the name `broker`, and a URL of it."""

    def __init__(self, server: Database, url: str, folder: Path, authority: trustme.CA) -> None:
        self.server, self.url, self.folder, self.authority = server, f"{url}?create_schema=true", folder, authority
        self.ca_file = str(folder / "ca.pem")


@pytest.fixture(scope="module")
def certified() -> Iterator[tuple[Path, trustme.CA]]:
    """A folder that servers may read from, which run as users of their own."""
    folder, authority = Path(tempfile.mkdtemp(prefix="acemq-tls-")), trustme.CA()
    folder.chmod(0o755)
    authority.cert_pem.write_to_path(folder / "ca.pem")
    yield folder, authority
    shutil.rmtree(folder)


def certificate(folder: Path, authority: trustme.CA, who: str) -> dict[str, str]:
    issued = authority.issue_cert("127.0.0.1", "broker")
    key, chain = folder / f"{who}.key", folder / f"{who}.crt"
    issued.private_key_pem.write_to_path(key)
    chain.write_bytes(b"".join(each.bytes() for each in issued.cert_chain_pems))
    key.chmod(0o600)
    if os.geteuid() == 0:
        shutil.chown(key, *account_of(who))
    return {"cert": str(chain), "key": str(key)}


@pytest.fixture(scope="module")
def secured_postgres(
    certified: tuple[Path, trustme.CA], start_postgresql_for_module: Callable[..., PostgreSQL]
) -> Secured:
    folder, authority = certified
    files = certificate(folder, authority, "postgres")
    server = start_postgresql_for_module(ssl="on", ssl_cert_file=files["cert"], ssl_key_file=files["key"])
    return _secured(server, certified)


@pytest.fixture(scope="module")
def secured_mariadb(certified: tuple[Path, trustme.CA], start_mariadb_for_module: Callable[..., MariaDB]) -> Secured:
    folder, authority = certified
    files = certificate(folder, authority, "mysql")
    server = start_mariadb_for_module(ssl_cert=files["cert"], ssl_key=files["key"])
    server.execute(f"CREATE USER {USER.user}@'%' IDENTIFIED BY '{USER.password}' REQUIRE SSL")
    server.execute(f"GRANT ALL ON *.* TO {USER.user}@'%'")
    return _secured(server, certified)


def _secured(server: Database, certified: tuple[Path, trustme.CA]) -> Secured:
    return Secured(server, server.create_database("mine"), *certified)


@pytest.fixture(params=["secured_postgres", "secured_mariadb"])
def secured(request: pytest.FixtureRequest) -> Secured:
    found: Secured = request.getfixturevalue(request.param)
    return found


async def uses_it(url: str, tls: Tls) -> None:
    got: list[int] = []

    async def take(message: Message[int]) -> None:
        got.append(message.payload)

    async with acemq.connect(url, tls=tls) as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", int, take):
            await mq.send_many("q", range(3))
            await until(lambda: got == [0, 1, 2])


@pytest.mark.full
async def test_with_its_authority_it_is_accepted_and_messages_flow(secured: Secured) -> None:
    await uses_it(secured.url, Tls(ca_file=secured.ca_file))


@pytest.mark.full
async def test_an_unknown_authority_is_refused_at_once(secured: Secured) -> None:
    refusal = await is_refused_at_once(acemq.connect(secured.url, tls=Tls(), connect_timeout=NEVER), "ca_file")
    assert "127.0.0.1" in str(refusal)


async def test_a_wrong_name_is_refused_at_once(secured: Secured) -> None:
    tls = Tls(ca_file=secured.ca_file, server_name="elsewhere.example")
    refusal = await is_refused_at_once(acemq.connect(secured.url, tls=tls, connect_timeout=NEVER), "server_name")
    assert "elsewhere.example" in str(refusal)


async def test_the_server_name_is_checked_in_place_of_the_hosts(secured: Secured) -> None:
    await uses_it(secured.url, Tls(ca_file=secured.ca_file, server_name="broker"))


async def test_unverified_for_testing_takes_any_and_says_so(secured: Secured, caplog: pytest.LogCaptureFixture) -> None:
    await uses_it(secured.url, Tls.unverified_for_testing())
    said = [record.getMessage() for record in caplog.records if "is not checked" in record.getMessage()]
    assert len(said) == 1
    assert any(
        "unverified_for_testing" in note
        for note in AceMQ(secured.url, tls=Tls.unverified_for_testing()).capabilities.notes
    )


async def test_a_development_certificate_is_refused_verified_or_not(
    secured_postgres: Secured, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("acemq.core.security.tls.is_for_development", lambda certificate: True)
    for tls in (Tls(ca_file=None), Tls.unverified_for_testing()):
        await is_refused_at_once(
            acemq.connect(secured_postgres.url, tls=tls, connect_timeout=NEVER),
            "tls" if not tls.is_verified else "ca_file",
        )
    monkeypatch.setenv(ALLOW_DEVELOPMENT, "1")
    await uses_it(secured_postgres.url, Tls.unverified_for_testing())


async def test_every_connection_is_encrypted_that_which_listens_too(secured_postgres: Secured) -> None:
    async with acemq.connect(secured_postgres.url, tls=Tls(ca_file=secured_postgres.ca_file)) as mq:
        await mq.declare(Topology().queue("q"))
        seen = secured_postgres.server.execute(
            "SELECT ssl, count(*) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) "
            "WHERE datname = 'mine' GROUP BY ssl"
        )
        assert [line.split("\t")[0] for line in seen.splitlines()] == ["t"]
        assert int(seen.split("\t")[1]) >= 2


async def test_without_tls_a_user_who_must_have_it_is_refused(secured_mariadb: Secured) -> None:
    with pytest.raises(acemq.AuthenticationError):
        await acemq.connect(secured_mariadb.url, credentials=USER, connect_timeout=NEVER)
    async with acemq.connect(secured_mariadb.url, credentials=USER, tls=Tls(ca_file=secured_mariadb.ca_file)) as mq:
        await mq.declare(Topology().queue("q"))


@pytest.mark.full
async def test_tls_in_the_url_of_mariadb_serves_the_transport_and_its_job_store(secured_mariadb: Secured) -> None:
    url = with_login(secured_mariadb.url, f"{USER.user}:{USER.password}")  # this user must have TLS
    async with acemq.connect(f"{url}&ssl_ca={secured_mariadb.ca_file}") as mq, mq.jobs() as jobs:
        assert await jobs.get("none") is None
    await is_refused_at_once(acemq.connect(f"{url}&ssl=true", connect_timeout=NEVER), "ca_file")


@pytest.mark.full
@pytest.mark.parametrize("kind", ["postgres_url", "mariadb_url"])
async def test_a_server_without_tls_is_not_spoken_to_in_the_clear(kind: str, request: pytest.FixtureRequest) -> None:
    if kind == "mariadb_url" and MariaDB.scheme == "mysql":  # which makes itself a certificate
        url: str = request.getfixturevalue("start_mariadb")(tls_version="").url
    else:
        url = request.getfixturevalue(kind)
    with pytest.raises(ConnectionFailedError) as failed:
        await acemq.connect(url, tls=Tls(), connect_timeout=timedelta(seconds=3))
    assert "missing" not in str(failed.value)  # the tables, which only who came in can miss


# One URL, and the same tls= and credentials=, for the transport and every store


async def through_transport(url, **options):
    async with acemq.connect(url, connect_timeout=LIMIT, **options) as mq, mq.jobs() as jobs:
        assert await jobs.get("none") is None


def through(kind):
    async def use(url, **options):
        store = kind(url, **options)
        try:
            await store.create()
        finally:
            await store.close()

    return use


USERS = [through_transport, *map(through, (DbJobStore, DbOutboxStore, DbIdempotencyStore))]


@pytest.fixture(scope="module")
def strict_postgres(secured_postgres: Secured) -> Secured:
    """It lets `USER` in only over TLS, and only with the password."""
    server = secured_postgres.server
    server.execute(f"CREATE ROLE {USER.user} LOGIN SUPERUSER PASSWORD '{USER.password}'")
    rules = Path(server.execute("SHOW hba_file").strip())
    rules.write_text(f"hostssl all {USER.user} all scram-sha-256\nhost all {USER.user} all reject\n{rules.read_text()}")
    server.execute("SELECT pg_reload_conf()")
    return secured_postgres


def as_hosters_write(secured: Secured, scheme: str, query: str) -> str:
    rest = with_login(secured.url, f"{USER.user}:{USER.password}").partition("://")[2]
    return f"{scheme or secured.url.partition('://')[0]}://{rest}&pool=3&{query.format(ca=secured.ca_file)}"


@pytest.mark.full
@pytest.mark.parametrize(
    ("server", "scheme", "query"),
    [
        ("strict_postgres", "postgres", "sslmode=require&application_name=shop&connect_timeout=9"),
        ("strict_postgres", "postgres", "sslmode=require&channel_binding=require"),
        ("strict_postgres", "postgres+asyncpg", "sslmode=verify-full&sslrootcert={ca}&schema=mq&prefix=shop_"),
        ("strict_postgres", "postgresql+psycopg2", "sslrootcert={ca}&listen=false"),
        ("strict_postgres", "postgres", "sslmode=require&tls_ca_file={ca}&tls_server_name=broker"),
        ("strict_postgres", "postgres", "tls_ca_file={ca}&listen=false"),
        ("secured_mariadb", "", "tls_ca_file={ca}&tls_server_name=broker"),
        ("secured_mariadb", "", "ssl-mode=REQUIRED"),
        ("secured_mariadb", "", "ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}"),
    ],
)
async def test_one_url_of_a_hoster_serves_all(server, scheme, query, request, caplog) -> None:
    for use in USERS:
        await use(as_hosters_write(request.getfixturevalue(server), scheme, query))
    warnings = [each.getMessage() for each in caplog.records if each.levelname == "WARNING"]
    # The transport's job store has connections of its own.
    assert ["is not checked" in each for each in warnings] == ([] if "{ca}" in query else [True] * (len(USERS) + 1))


@pytest.mark.parametrize(
    ("server", "query", "says"),
    full_after(
        2,
        [
            ("strict_postgres", "sslrootcert={other}", "certificate"),
            ("strict_postgres", "sslrootcert={other}&listen=false", "certificate"),
            ("strict_postgres", "sslrootcert=system", "certificate|sslrootcert|No such file"),
            ("strict_postgres", "sslmode=require&sslrootcert=/no/such.pem&listen=false", "such.pem of the URL"),
            ("secured_mariadb", "ssl-mode=VERIFY_CA&ssl-ca={other}", "certificate"),
            ("secured_mariadb", "ssl-mode=REQUIRED&ssl-ca={other}", "certificate"),
            ("secured_mariadb", "ssl-mode=VERIFY_IDENTITY", "certificate"),
            ("strict_postgres", "tls_ca_file={other}", "certificate"),
            ("secured_mariadb", "tls_verify=true", "certificate"),
        ],
    ),
)
async def test_all_check_the_certificate_as_the_url_asks(server, query, says, request, tmp_path) -> None:
    trustme.CA().cert_pem.write_to_path(other := tmp_path / "other.pem")
    url = as_hosters_write(request.getfixturevalue(server), "", query.format(other=other))
    for use in USERS:
        with pytest.raises(Exception, match=says):
            await use(url)


@pytest.mark.full
@pytest.mark.parametrize(("server", "query"), [("strict_postgres", "sslmode=require"), ("secured_mariadb", "poll=2")])
async def test_all_take_tls_and_ask_again_for_a_password_that_has_expired(server, query, request) -> None:
    secured = request.getfixturevalue(server)
    for use in USERS:
        answers = iter([Credentials(USER.user, "expired")])
        await use(f"{secured.url}&{query}", tls=Tls(ca_file=secured.ca_file), credentials=partial(next, answers, USER))
        with pytest.raises(Exception, match="certificate"):
            await use(f"{secured.url}&{query}", tls=Tls(), credentials=USER)


async def test_a_store_tries_again_after_its_function_for_credentials_has_failed(postgres_url) -> None:
    answers = [Credentials("test", "unchecked"), None]
    store = DbJobStore(postgres_url, credentials=lambda: answers.pop() or 1 / 0)
    with pytest.raises(acemq.StoreUnavailableError, match="credentials= has failed") as failed:
        await store.create()
    assert failed.value.transient
    assert await store.create()
    await store.close()


async def test_the_connection_that_listens_has_the_options_of_the_url(secured_postgres: Secured) -> None:
    async with acemq.connect(f"{secured_postgres.url}&sslmode=require&application_name=hears"):
        asked = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'hears' AND query LIKE 'LISTEN%'"
        assert secured_postgres.server.execute(asked).strip() == "1"


# psycopg, which has OpenSSL of its own


def by_psycopg(secured: Secured) -> str:
    return secured.url.replace("postgresql:", "postgresql+psycopg:")


async def test_only_a_url_that_names_psycopg_may_have_an_authority_and_no_tls(postgres_url, tmp_path) -> None:
    trustme.CA().cert_pem.write_to_path(ca := tmp_path / "ca.pem")
    url, use = f"{postgres_url.partition('?')[0]}?sslrootcert={ca}&listen=false", through(DbJobStore)
    await use(f"{url}&connect_timeout=9.5".replace("postgresql:", "postgresql+psycopg:"))
    with pytest.raises(acemq.StoreUnavailableError, match="SSL was required"):
        await use(url)


async def test_psycopg_goes_on_without_its_authority_as_libpq_does_and_warns(secured_postgres, caplog) -> None:
    await through(DbJobStore)(f"{by_psycopg(secured_postgres)}&sslmode=require&sslrootcert=/no/such.pem")
    assert "cannot be checked: sslrootcert=/no/such.pem is not a file" in caplog.text


async def test_psycopg_accepts_the_right_authority(secured_postgres: Secured) -> None:
    await uses_it(by_psycopg(secured_postgres), Tls(ca_file=secured_postgres.ca_file))


async def test_psycopg_refuses_an_unknown_authority_at_once(secured_postgres: Secured) -> None:
    await is_refused_at_once(acemq.connect(by_psycopg(secured_postgres), tls=Tls(), connect_timeout=NEVER), "ca_file")


async def test_psycopg_refuses_a_wrong_name_at_once(secured_postgres: Secured) -> None:
    url, tls = by_psycopg(secured_postgres).replace("127.0.0.1", "localhost"), Tls(ca_file=secured_postgres.ca_file)
    await is_refused_at_once(acemq.connect(url, tls=tls, connect_timeout=NEVER), "server_name")


def test_psycopg_cannot_check_another_name_and_says_so(secured_postgres: Secured) -> None:
    with pytest.raises(SecurityError, match="psycopg"):
        acemq.connect(by_psycopg(secured_postgres), tls=Tls(server_name="broker"))
