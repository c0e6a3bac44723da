"""The same test on a SQLite file, on PostgreSQL and on MariaDB."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

import pytest

import acemq
from acemq import AceMQ, Topology
from tests.support.proxy import Proxy
from tests.support.tiers import full_after

EVERY = ("sqlite", "postgresql", "mariadb")


@pytest.fixture(params=full_after(1, EVERY))
def url(request: pytest.FixtureRequest, tmp_path: Path) -> str:
    """A database of the test's own, without tables."""
    return url_in(request.param, request, tmp_path)


def url_in(database: str, request: pytest.FixtureRequest, tmp_path: Path) -> str:
    match database:
        case "sqlite":
            return f"sqlite:///{tmp_path / 'messages.db'}"
        case "postgresql":
            return f"{request.getfixturevalue('postgres_url')}?create_schema=true"
        case _:
            return f"{request.getfixturevalue('mariadb_url')}?create_schema=true"


class Proxied(NamedTuple):
    """A server's database that one program reaches through a proxy, and another without it."""

    url: str
    direct: str
    proxy: Proxy


@pytest.fixture(params=full_after(1, ["postgresql", "mariadb"]))
async def proxied(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[Proxied]:
    direct = url_in(request.param, request, tmp_path)
    port = urlsplit(direct).port
    assert port is not None
    async with Proxy("127.0.0.1", port) as proxy:
        yield Proxied(direct.replace(f":{port}/", f":{proxy.port}/"), direct, proxy)


@pytest.fixture
async def mq(url: str) -> AsyncIterator[AceMQ]:
    async with acemq.connect(url) as mq:
        await mq.declare(
            Topology().queue("q", dead_letter=True).queue("r").exchange("x", "fanout").bind("q", "x").bind("r", "x")
        )
        yield mq
