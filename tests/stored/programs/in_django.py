"""A Django project. Arguments: the URL of its database, and `leave`, `work` or `unmigrated`.

`work` prints what it has done, and `unmigrated` the errors of both the others before `migrate`.
"""

import asyncio
import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, transaction
from sqlalchemy import make_url

import acemq
from acemq.contrib.django import enqueue, get_jobs
from tests.stored.programs import broker_at

URL, ACTION = sys.argv[1:]
ENGINES = {"sqlite": "sqlite3", "postgresql": "postgresql", "mariadb": "mysql", "mysql": "mysql"}

address = make_url(URL)
if ENGINES[address.drivername] == "mysql":
    import pymysql

    pymysql.version_info = (2, 2, 8)  # Django asks for this version of mysqlclient.
    pymysql.install_as_MySQLdb()
database = {
    "ENGINE": f"django.db.backends.{ENGINES[address.drivername]}",
    "NAME": address.database,
    "USER": address.username,
    "PASSWORD": address.password or "",
    "HOST": address.host or "",
    "PORT": address.port,
}
settings.configure(DATABASES={"default": database}, INSTALLED_APPS=["acemq.contrib.django"], ACEMQ_APP="__main__.app")
django.setup()

app = acemq.App(broker_at(URL), database=connection, control="off")
app.declare(acemq.Topology().queue("entries"))
outbox = app.outbox()


@get_jobs().task("confirm", queue="confirmations")
async def confirm(name: str) -> None:
    print(name)


def leave():
    with transaction.atomic():
        outbox.bind_sync(connection).send("entries", "entry", key="bob")
        enqueue(confirm, "confirmation")


async def work():
    async with app.lifespan():
        print((await app.mq.pull("entries", str, wait=30)).payload)
    async with get_jobs() as jobs:
        await jobs.run("confirmations", until_idle=True)


if ACTION == "unmigrated":
    for attempt in (leave, lambda: asyncio.run(work())):
        try:
            attempt()
        except acemq.TopologyError as error:
            print(error)
    sys.exit()

call_command("migrate", verbosity=0)
if ACTION == "leave":
    leave()
else:
    asyncio.run(work())
