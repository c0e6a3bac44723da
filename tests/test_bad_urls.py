"""A wrong URL raises `ConfigurationError` before any I/O, and the error shows no password. See also tests/fuzz."""

import pytest

from acemq import App, ConfigurationError
from acemq.core.transport_registry import transport_for
from acemq.jobs import Jobs
from acemq.stores.sql import DbOutboxStore
from acemq.stores.sql.store_engine import EngineSource


@pytest.mark.parametrize(
    ("url", "reason"),
    [
        ("amqp://localhost/?heartbeat=5?password=s3same", "password is misplaced"),
        ("redis://localhost?prefix=shop;password=s3same", "password is misplaced"),
        ("postgresql://localhost/shop&password=s3same", "password is misplaced"),
        ("postgresql://amy:a/b?c@localhost/shop&sslpassword=s3same", "sslpassword is misplaced"),
        ("postgresql://localhost/shop?sslmode=require?sslpassword=s3same", "sslpassword is misplaced"),
        ("postgresql://localhost/shop?sslmode=require?password=s3same@1", "password is misplaced"),
        ("postgresql://amy:open@s3same@localhost/shop?application_name=web@1", "%40"),
        ("sqlite://amy:open@s3same@localhost/", "three slashes"),
        ("sqlite://:s3same@/shop.db", "three slashes"),
        ("sqlite://shop.db&password=open@/s3same", "three slashes"),
        ("memory://shop?password=open s3same", "no query"),
    ],
)
def test_a_password_in_a_wrong_place_is_refused_and_not_shown(url, reason):
    with pytest.raises(ConfigurationError, match=reason) as refusal:
        transport_for(url)
    assert "s3same" not in str(refusal.value)


@pytest.mark.parametrize("start", ["amqp://localhost:", "amqp://localhost?heartbeat=", "redis://localhost?replicas="])
def test_a_number_with_more_digits_than_python_reads_is_refused(start):
    with pytest.raises(ConfigurationError, match="must be"):
        transport_for(start + "9" * 5_000)


@pytest.mark.parametrize(
    ("url", "reason"),
    [
        ("sqlite:///shop\0.db", "NUL"),
        ("sqlite://:5/shop.db", "three slashes"),
        ("sqlite:///shop.db?timeout=5s", "refuses.*timeout"),
        ("postgresql://localhost/shop?port=s3same", "refuses.*port"),
        ("postgresql+psycopg:///shop?host=localhost,localhost&port=1,2,3", "refuses.*host, port"),
    ],
)
def test_a_store_refuses_what_its_driver_cannot_read(url, reason):
    with pytest.raises(ConfigurationError, match=reason) as refusal:
        DbOutboxStore(url)
    assert "s3same" not in str(refusal.value)


@pytest.mark.parametrize("comment", ["  # checked", "\t#checked", " #", " # ask amy@example.com, see a/b"])
@pytest.mark.parametrize("url", ["sqlite:///shop.db", "postgresql://amy:s3same@localhost/shop", "redis://localhost"])
@pytest.mark.parametrize("read", [transport_for, DbOutboxStore, Jobs])
def test_the_comment_of_an_env_file_is_refused(read, url, comment):
    with pytest.raises(ConfigurationError, match="the URL ends with a comment") as refusal:
        read(url + comment)
    assert "s3same" not in str(refusal.value)


@pytest.mark.parametrize("url", ["sqlite:///shop #2/a.db", "sqlite:///a#2.db", "postgresql://amy:a #b@localhost/shop"])
def test_a_hash_in_a_folder_or_password_is_not_a_comment(url):
    transport_for(url)


async def test_the_error_names_the_variable_that_has_a_comment(monkeypatch):
    monkeypatch.setenv("ACEMQ_URL", "sqlite:///messages.db  # checked")
    with pytest.raises(ConfigurationError, match=r"^ACEMQ_URL ends with a comment"):
        await App().run()


def test_a_command_refuses_a_scheme_with_two_drivers():
    with pytest.raises(ConfigurationError, match="refuses"):
        EngineSource("mysql+one+two://localhost/shop", None, None, lenient=True)
