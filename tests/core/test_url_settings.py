"""TLS settings in a URL mean the same to every transport and store."""

import pytest

import acemq
from acemq import ConfigurationError, RedisIdempotencyStore, RedisJobStore, RedisPayloadStore, SecurityError, Tls
from acemq._util.urls import read_query, without_secrets
from acemq.core.security.tls import split_tls
from acemq.jobs.stores.sql import DbJobStore
from acemq.stores.sql import DbIdempotencyStore, DbOutboxStore
from acemq.transports import rabbitmq, redis, sql

ON_REDIS = (redis.transport, RedisJobStore, RedisIdempotencyStore, RedisPayloadStore)
ON_DATABASE = (sql.transport, DbJobStore, DbOutboxStore, DbIdempotencyStore)
USERS = {
    "amqps://127.0.0.1/": (rabbitmq.transport,),
    "rediss://127.0.0.1": ON_REDIS,
    "rediss+cluster://127.0.0.1": ON_REDIS,
    "rediss+sentinel://127.0.0.1/main": ON_REDIS,
    "postgresql://127.0.0.1:5/shop": ON_DATABASE,
    "mysql://127.0.0.1:5/shop": ON_DATABASE,
}
FILES = Tls(ca_file="ca", cert_file="crt", key_file="key")


def tls_of(query):
    return split_tls(read_query(query))[0]


@pytest.mark.parametrize(
    ("query", "tls"),
    [
        ("prefix=shop", None),
        ("tls_verify=true", Tls()),
        ("tls_ca_file=ca&tls_cert_file=crt&tls_key_file=key", FILES),
        ("tls_server_name=db&tls_minimum=1.3", Tls(server_name="db", minimum="1.3")),
        ("tls_cert_file=crt&tls_key_password=a%26b", Tls(cert_file="crt", key_password="a&b")),
        ("ssl_ca_certs=ca&ssl_certfile=crt&ssl_keyfile=key&ssl_cert_reqs=required&ssl_check_hostname=True", FILES),
        ("ssl_min_version=772&ssl_cert_reqs=CERT_OPTIONAL", Tls(minimum="1.3")),
        ("cacertfile=ca&certfile=crt&keyfile=key&verify=verify_peer", FILES),
        ("cafile=ca&server_name_indication=mq&no_verify_ssl=0", Tls(ca_file="ca", server_name="mq")),
        *(
            (query, Tls.unverified_for_testing())
            for query in (
                "tls_verify=false",
                "ssl_cert_reqs=none&ssl_check_hostname=false",
                "ssl_cert_reqs=CERT_NONE",
                "verify=verify_none&cacertfile=ca",
                "no_verify_ssl=1",
            )
        ),
    ],
)
def test_spellings(query, tls):
    assert tls_of(query) == tls


def test_without_verification_the_client_still_shows_its_certificate():
    tls = tls_of("verify=verify_none&certfile=crt")
    assert (tls.is_verified, tls.cert_file) == (False, "crt")


@pytest.mark.parametrize(
    ("query", "tls", "says"),
    [
        ("tls_ca_file=", None, "tls_ca_file in the URL is empty"),
        ("tls_verify=perhaps", None, "one of true, false"),
        ("tls_minimum=1.1", None, "one of 1.2, 1.3"),
        ("tls_ca_file=a&cacertfile=b", None, "cacertfile contradicts"),
        ("server_name_indication=disable", None, "tls_server_name="),
        ("tls_key_password=hunter2", None, "without cert_file"),
        ("tls_authority=ca", None, "'tls_authority'.*tls_ca_file"),
        ("tls_cert_file=crt&tls_key_password=a@hunter2", None, "%40"),
        ("tls_ca_file=a", Tls(ca_file="b"), "disagree on ca_file"),
        ("tls_ca_file=a", Tls(), "disagree on ca_file"),
        ("tls_cert_file=c&tls_key_password=hunter2", Tls(cert_file="c"), "disagree on key_password"),
        ("tls_verify=false", Tls(), "disagree on whether the certificate is checked"),
        ("tls_verify=true", Tls.unverified_for_testing(), "disagree on whether the certificate is checked"),
    ],
)
def test_all_refuse_wrong_settings_by_name(query, tls, says):
    for url, users in USERS.items():
        for use in users:
            with pytest.raises(ConfigurationError, match=says) as refusal:
                use(f"{url}?{query}", **({"tls": tls} if tls else {}))
            assert "hunter2" not in str(refusal.value)


def test_tls_may_repeat_and_add_to_the_url():
    for url, users in USERS.items():
        for use in users:
            made = use(f"{url}?tls_ca_file=ca", tls=Tls(ca_file="ca", cert_file="crt", key_password="hunter2"))
            assert "hunter2" not in repr(made)


@pytest.mark.parametrize(
    ("url", "says"),
    [
        ("amqp://127.0.0.1?cacertfile=ca", "needs amqps://"),
        ("redis://127.0.0.1?ssl_cert_reqs=none", "needs rediss://"),
        ("rediss://127.0.0.1?ssl_check_hostname=false", "tls_server_name="),
        ("postgresql://127.0.0.1/shop?sslmode=disable&tls_ca_file=ca", "driver's keys"),
        ("postgresql://127.0.0.1/shop?sslmode=verify-full&tls_verify=false", "driver's keys"),
        ("mysql://127.0.0.1/shop?ssl-ca=a&tls_ca_file=b", "driver's keys"),
    ],
)
def test_a_url_that_contradicts_itself_is_refused(url, says):
    with pytest.raises(SecurityError, match=says):
        acemq.connect(url)


def test_a_file_takes_no_tls():
    with pytest.raises(ConfigurationError, match="'tls_ca_file'"):
        acemq.connect("sqlite:///shop.db?tls_ca_file=ca")


@pytest.mark.parametrize("url", ["amqps://127.0.0.1", "rediss://127.0.0.1"])
def test_the_end_of_a_password_is_not_shown_as_a_key(url):
    with pytest.raises(ConfigurationError, match="%26") as refusal:
        acemq.connect(f"{url}?tls_cert_file=crt&tls_key_password=a&hunter2")
    assert "hunter2" not in str(refusal.value)


@pytest.mark.parametrize("before", ["&", "?application_name=shop?", "?tls_verify=true?", "?tls_cert_file=crt;"])
def test_all_refuse_a_key_behind_the_wrong_sign(before):
    for url, users in USERS.items():
        for use in (acemq.connect, *(each for each in users if each is not rabbitmq.transport)):
            with pytest.raises(ConfigurationError, match="tls_key_password is misplaced") as refusal:
                use(f"{url}{before}tls_key_password=hunter2")
            assert "hunter2" not in str(refusal.value)


def test_a_memory_url_is_refused_without_its_password():
    with pytest.raises(ConfigurationError, match="tls_key_password=…"):
        acemq.connect("memory://?tls_key_password=hunter2")


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://amy:a&verify&b@127.0.0.1/shop",
        "postgresql://amy:a;tls_verify=b@127.0.0.1/shop",
        "mysql://127.0.0.1/shop?user=amy&password=a@b",
        "mysql://amy@127.0.0.1/shop?ssl_ca=ca&ssl_check_hostname=",
    ],
)
def test_what_only_looks_like_a_wrong_setting_is_accepted(url):
    DbJobStore(url)


def test_texts_lose_the_passwords_of_a_query():
    text = "cannot use rediss://u:p@h?sentinel_password=a@b&prefix=x&sslpassword=c now"
    assert without_secrets(text) == "cannot use rediss://h?sentinel_password=…&prefix=x&sslpassword=… now"
