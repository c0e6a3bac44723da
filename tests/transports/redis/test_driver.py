"""Versions of redis-py that are too old, or that have changed a private name."""

import asyncio
import tomllib
from pathlib import Path

import pytest
from redis.asyncio import Connection

import acemq
from acemq import ConfigurationError, MissingExtraError, RedisIdempotencyStore
from acemq._util.extras import OLDEST_VERSIONS, check_extra
from acemq.jobs import Jobs
from tests.services.server import LOOPBACK


def test_the_check_has_the_bounds_of_the_extra():
    project = tomllib.loads((Path(__file__).parents[3] / "pyproject.toml").read_text())["project"]
    bounds = [requirement.partition(",")[0] for requirement in project["optional-dependencies"]["redis"]]

    assert bounds == [f"{package}>={version}" for package, version in OLDEST_VERSIONS["redis"].items()]


@pytest.mark.parametrize(("package", "version"), [("redis", "5.3.1"), ("hiredis", "3.4.0")])
def test_an_old_package_is_refused(monkeypatch, package, version):
    monkeypatch.setattr(f"{package}.__version__", version)
    with pytest.raises(MissingExtraError, match=rf"package {package} {version} is older.*acemq\[redis\]"):
        check_extra("redis", "Redis")


@pytest.mark.parametrize("use", [acemq.connect, Jobs, RedisIdempotencyStore])
def test_a_missing_private_name_is_an_error_before_connecting(monkeypatch, use):
    monkeypatch.delattr(Connection, "_connection_arguments")
    with pytest.raises(ConfigurationError, match=r"redis-py .* has no Connection\._connection_arguments"):
        use(f"rediss://:hunter2@{LOOPBACK}:1")


async def test_nothing_is_sent_if_the_driver_connects_without_tls(monkeypatch):
    async def connect_plainly(self):
        self._reader, self._writer = await asyncio.open_connection(self.host, self.port)

    received = asyncio.Queue()

    async def record(reader, writer):
        received.put_nowait(await reader.read(1000))
        writer.close()

    monkeypatch.setattr(Connection, "_connect", connect_plainly)
    async with await asyncio.start_server(record, LOOPBACK, 0) as server:
        with pytest.raises(ConfigurationError, match="ignores the TLS context"):
            await acemq.connect(f"rediss://:hunter2@{LOOPBACK}:{server.sockets[0].getsockname()[1]}/1")
        assert await received.get() == b""
