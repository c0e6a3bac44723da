"""psycopg refuses the default event loop of Windows. acemq says so at once, and its advice works."""

import shutil

import pytest

from tests.versions.sets import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

ADVICE = "ACEMQ_LOOP=selector"

WITH_A_URL = """
import sys, acemq

with acemq.blocking.connect(sys.argv[1], connect_timeout=3600) as mq:
    mq.declare(acemq.Topology().queue("q"))
    mq.send("q", 1)
    print("ready:", mq.depth("q").ready)
"""

WITH_AN_ENGINE = """
import os, acemq
from sqlalchemy.ext.asyncio import create_async_engine

app = acemq.App("memory://", name="shop", database=create_async_engine(os.environ["DATABASE_URL"]))
app.declare(acemq.Topology().queue("orders"))

@app.consume("orders", int)
@app.once()
async def book(order: int, unit: acemq.UnitOfWork) -> None:
    print("booked", order)

@app.on_start
async def send(mq):
    await mq.send("orders", 7)
"""


@pytest.mark.parametrize("scheme", ["postgresql", "postgresql+psycopg"])
def test_a_url_with_an_option_of_libpq(windows, postgres_url, tmp_path, scheme):
    words = (
        "-c",
        WITH_A_URL,
        postgres_url.replace("postgresql", scheme) + "?channel_binding=prefer&create_schema=true",
    )

    *_, error = windows.python(*words, cwd=tmp_path, code=1).splitlines()

    assert "psycopg does not run on the default event loop of Windows" in error
    assert ADVICE in error
    assert "ready: 1" in windows.python(*words, cwd=tmp_path, ACEMQ_LOOP="selector")


def test_an_app_with_its_own_engine(windows, postgres_url, tmp_path):
    (tmp_path / "shop.py").write_text(WITH_AN_ENGINE)
    where = {"cwd": tmp_path, "DATABASE_URL": postgres_url.replace("postgresql", "postgresql+psycopg")}
    create, run = ("-m", "acemq", "tables", "create", "--app", "shop:app"), ("-m", "acemq", "run", "shop:app")

    for words, code in ((create, 2), (run, 1)):
        refusal = windows.python(*words, code=code, **where)
        assert ADVICE in refusal
        assert "does not respond" not in refusal

    windows.python(*create, ACEMQ_LOOP="selector", **where)
    assert "psycopg" not in windows.interrupt(*run, after="booked 7", ACEMQ_LOOP="selector", **where)


def test_the_worker_of_django(windows, postgres_url, tmp_path):
    site = shutil.copytree(ROOT / "tests/contrib/django_site", tmp_path / "site")
    with (site / "depot/settings.py").open("a") as settings:
        settings.write('\nDATABASES["default"].setdefault("OPTIONS", {})["channel_binding"] = "prefer"\n')
    where = {"cwd": site, "DEPOT_URL": postgres_url}
    windows.python("manage.py", "migrate", **where)

    assert ADVICE in windows.python("manage.py", "acemq_worker", code=2, **where)
    windows.python("manage.py", "acemq_worker", "--until-idle", ACEMQ_LOOP="selector", **where)
