from contextlib import ExitStack

import pytest

import acemq
from tests.jobs.databases import new_database
from tests.services import RedisServer
from tests.stored.opening import create_tables, load
from tests.stored.programs.once import database_at


@pytest.fixture(scope="session")
def opened():
    """The URL of each dump that is loaded, and what ends their servers of Redis."""
    with ExitStack() as servers:
        yield {}, servers


@pytest.fixture
def url(written, opened, request, tmp_path_factory):
    """A store with the data, after `acemq tables create`. Tests share it, so each uses queues and keys of its own."""
    urls, servers = opened
    if written not in urls:
        kind, release = written.split("-")
        if kind == "sqlite":
            url = f"sqlite:///{tmp_path_factory.mktemp(written)}/shop.db"
        elif kind == "redis":
            url = servers.enter_context(RedisServer.obtain()).url
        else:
            url = request.getfixturevalue(kind).create_database(f"stored_{release.replace('.', '_')}")
        load(written, url)
        if kind != "redis":
            create_tables(url)
        urls[written] = url
    return urls[written]


@pytest.fixture
def own_url(written, request):
    """The same for one test, which may thus move the clock or empty the outbox."""
    kind = written.partition("-")[0]
    load(written, url := new_database(request, kind))
    if kind != "redis":
        create_tables(url)
    return url


@pytest.fixture
def release(written):
    return written.partition("-")[2]


@pytest.fixture
async def mq(url):
    async with acemq.connect(url) as connection:
        yield connection


@pytest.fixture
async def engine(url):
    async with database_at(url) as made:
        yield made
