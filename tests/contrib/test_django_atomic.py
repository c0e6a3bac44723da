"""A Django program enqueues jobs in `transaction.atomic()`."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.jobs.databases import DATABASES, execute, new_database

PROGRAM = """
import asyncio, importlib.util, sys
import django, pymysql, sqlalchemy
from django.conf import settings
from django.db import connection, transaction
from acemq import ConfigurationError, DbJobStore
from acemq.jobs import Jobs

if importlib.util.find_spec("MySQLdb") is None:  # mysqlclient has to be compiled
    pymysql.version_info = (2, 2, 8, "final", 0)
    pymysql.install_as_MySQLdb()
url = sqlalchemy.make_url(sys.argv[1])
backend = {"sqlite": "sqlite3", "mariadb": "mysql"}.get(url.drivername, url.drivername)
login = {"USER": url.username, "PASSWORD": url.password or "", "HOST": url.host, "PORT": url.port}
settings.configure(DATABASES={"default": {"ENGINE": f"django.db.backends.{backend}", "NAME": url.database, **login}})
django.setup()

async def create():
    async with Jobs(DbJobStore(sys.argv[1], create_schema=True)): ...
asyncio.run(create())

@Jobs(DbJobStore(sys.argv[1])).task("ship")
def ship(order: str) -> None: ...

for rolls_back in (True, False):
    with transaction.atomic():
        job = ship.enqueue_in_sync(connection.connection, "100 %")
        transaction.set_rollback(rolls_back)
print(job.id)
for wrong in (connection.connection, connection):
    try:
        ship.enqueue_in_sync(wrong, "outside")
    except ConfigurationError as error:
        print(error)
"""


@pytest.mark.full
@pytest.mark.parametrize("database", DATABASES)
def test_a_job_exists_if_the_atomic_block_commits(database, request):
    url = new_database(request, database)
    command = [sys.executable, "-c", PROGRAM, url]
    done = subprocess.run(command, cwd=Path(__file__).parents[2], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    committed, without_transaction, of_wrapper = done.stdout.splitlines()
    assert execute(url, "SELECT id FROM acemq_jobs") == [committed]
    assert "no transaction is in progress" in without_transaction
    assert "in Django, give connection.connection" in of_wrapper
