"""The conformance suite on the job store in a database, with each database and driver."""

import secrets
import socket
from contextlib import ExitStack

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import DbJobStore
from acemq.testing.conformance import Impossible, JobStoreConformance, TcpFaults
from tests.jobs.databases import UNPREPARED, async_engine, changed, execute, sync_engine
from tests.services import MariaDB
from tests.support.pooler import pooler_of


class OnDatabase(JobStoreConformance):
    version = acemq.__version__

    @pytest.fixture(autouse=True)
    def failpoint_after_each_statement(self):
        self.stores = []

        def after(connection, cursor, statement, *rest):
            for store in self.stores:
                if store.failpoint is not None and not statement.startswith("SET"):
                    store.failpoint(statement)

        sa.event.listen(sa.Engine, "after_cursor_execute", after)
        with ExitStack() as self.cleanup:
            yield
        sa.event.remove(sa.Engine, "after_cursor_execute", after)
        self.stores.clear()  # pytest may keep this object until the end of the run

    def store(self, url, **options):
        return DbJobStore(url, **options)

    async def make(self, clock):
        store = self.store(self.url, clock=clock)
        store.failpoint = None
        self.stores.append(store)
        return store

    async def make_neighbour(self, clock):
        return self.store(self.url, prefix="other_", clock=clock)

    def engine(self):
        return async_engine(self.url)

    def sync_engine(self):
        return sync_engine(self.url)


@pytest.mark.full
class TestSqlite(OnDatabase):
    label = "jobs on SQLite"
    one_writer = True
    slow = frozenset({"J-118"})

    @pytest.fixture(autouse=True)
    def database(self, tmp_path):
        self.url = f"sqlite:///{tmp_path / 'jobs.db'}"

    def store(self, url, **options):
        return DbJobStore(url, durability="process", **options)

    def other_engine(self):
        return async_engine(f"{self.url}.other")

    async def make_unreachable(self):
        raise Impossible("a file has no server")

    async def make_behind_proxy(self, clock):
        raise Impossible("a file has no server")


def _database(server):
    name = f"test_{secrets.token_hex(6)}"
    yield server.create_database(name)
    server.drop_database(name)


@pytest.fixture(scope="module")
def on_postgresql(postgresql):
    yield from _database(postgresql)


@pytest.fixture(scope="module")
def on_mariadb(mariadb):
    yield from _database(mariadb)


class OnServer(OnDatabase):
    slow = frozenset({"J-019", "J-038", "J-045", "J-074", "J-104", "J-107", "J-118", "J-218"})

    def use(self, server, url):
        """Empty the tables of the last scenario: new ones would take longer than most scenarios do."""
        self.server, self.url = server, url
        names = set(sa.inspect(sync_engine(url, poolclass=sa.NullPool)).get_table_names()) - {"acemq_job_meta"}
        if names:
            execute(url, *(f"{'DELETE FROM' if name.startswith('acemq') else 'DROP TABLE'} {name}" for name in names))

    def other_engine(self):
        name = f"test_{secrets.token_hex(6)}"
        self.cleanup.callback(self.server.drop_database, name)
        return async_engine(self.server.create_database(name))

    async def make_unreachable(self):
        deaf = self.cleanup.enter_context(socket.socket())
        deaf.bind(("127.0.0.1", 0))
        password = secrets.token_hex(8)
        return self.store(changed(self.url, port=deaf.getsockname()[1], password=password)), password

    async def make_behind_proxy(self, clock):
        faults = self.cleanup.enter_context(TcpFaults(self.url))
        return self.store(faults.url, clock=clock), faults


class OnPostgresql(OnServer):
    @pytest.fixture(autouse=True)
    def database(self, postgresql, on_postgresql):
        self.use(postgresql, on_postgresql)


@pytest.mark.full
@pytest.mark.ci
class TestPostgresql(OnPostgresql):
    label = "jobs on PostgreSQL"


@pytest.mark.full
class TestMariadb(OnServer):
    label = f"jobs on {MariaDB.title}"

    @pytest.fixture(autouse=True)
    def database(self, mariadb, on_mariadb):
        self.use(mariadb, on_mariadb)


@pytest.mark.full
class TestPsycopg(OnPostgresql):
    label = "jobs on PostgreSQL, psycopg"

    def store(self, url, **options):
        return DbJobStore(changed(url, drivername="postgresql+psycopg"), **options)


@pytest.fixture(scope="module")
def on_pgbouncer(on_postgresql):
    for pooled in pooler_of(on_postgresql):
        yield f"postgresql://test@{pooled}"


@pytest.mark.full
class TestPgBouncer(OnServer):
    label = "jobs on PostgreSQL, psycopg through PgBouncer"

    @pytest.fixture(autouse=True)
    def database(self, postgresql, on_postgresql, on_pgbouncer):
        self.use(postgresql, on_postgresql)
        self.url = on_pgbouncer

    def store(self, url, **options):
        return DbJobStore(url, listen=False, **options)

    def engine(self):
        return create_async_engine(changed(self.url, drivername="postgresql+psycopg"), connect_args=UNPREPARED)

    def sync_engine(self):
        return sync_engine(self.url, connect_args=UNPREPARED)


@pytest.mark.full
class TestSyncEngineWithOneConnection(TestMariadb):
    label = f"jobs on {MariaDB.title}, one connection of PyMySQL"

    def store(self, url, **options):
        engine = sync_engine(url, pool_size=1, max_overflow=0)
        self.cleanup.callback(engine.dispose)
        return DbJobStore(engine, **options)
