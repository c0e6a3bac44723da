"""A function that makes the `App` stands wherever the `App` can."""

import json
import subprocess
import sys

import pytest

from acemq import App, ConfigurationError
from acemq.cli.programs import ImportFailed, load_app_or_jobs, load_object
from tests.jobs.databases import execute

PROGRAM = """
import functools, sys
from sqlalchemy.ext.asyncio import create_async_engine
from acemq import App, Topology
from acemq.jobs import Jobs

calls = []

def create_app(name="shop"):
    calls.append(name)
    app = App("sqlite:///broker.db", name=name, database=create_async_engine("sqlite+aiosqlite:///shop.db"))
    app.declare(Topology().queue("orders"))
    app.outbox()

    @app.consume("orders", int)
    async def book(order: int): ...

    @app.on_start
    async def stop(mq):
        import signal
        print("started", flush=True)
        signal.raise_signal(signal.SIGTERM)

    return app

cached = functools.cache(create_app)
named = functools.partial(create_app, "other")
def forgetful(): create_app()
def exiting(): sys.exit(0)
def failing(): return {}["DATABASE_URL"]
def demanding(settings): return create_app()
async def asynchronous(): return create_app()

@Jobs("sqlite:///jobs.db").task("sweep")
def sweep(): calls.append("sweep")
"""


@pytest.fixture
def made(tmp_path, monkeypatch):
    (tmp_path / "made.py").write_text(PROGRAM)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    yield __import__("made")
    del sys.modules["made"]


@pytest.mark.parametrize(("factory", "name"), [("create_app", "shop"), ("cached", "shop"), ("named", "other")])
@pytest.mark.parametrize("expected", ["App", "Jobs"])
def test_a_factory_is_called_once(made, factory, name, expected):
    assert load_app_or_jobs(f"made:{factory}", expected=expected).name == name
    assert made.calls == [name]


@pytest.mark.parametrize(
    ("factory", "error", "text"),
    [
        ("forgetful", ConfigurationError, "the factory made:forgetful has returned None; let it return your App"),
        ("failing", ImportFailed, r"the factory made:failing has failed: KeyError: 'DATABASE_URL' \(.*made.py:\d+\)"),
        ("exiting", ImportFailed, "has failed: SystemExit"),
        ("demanding", ConfigurationError, "A factory must be a plain `def` that needs no arguments"),
        ("asynchronous", ConfigurationError, "A factory must be a plain `def` that needs no arguments"),
        ("create_app()", ConfigurationError, "calls a factory by itself; write made:create_app$"),
        ("sweep", ConfigurationError, "and not one of the Apps"),
    ],
)
def test_a_wrong_factory_is_named_with_its_fault(made, factory, error, text):
    with pytest.raises(error, match=text):
        load_object(f"made:{factory}", App)
    assert "sweep" not in made.calls


@pytest.mark.full
def test_the_commands_take_a_factory(made):
    def acemq(*words):
        ran = subprocess.run([sys.executable, "-m", "acemq.cli", *words], capture_output=True, text=True, check=False)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    assert "acemq_outbox" in acemq("tables", "create", "--app", "made:create_app")
    assert "started" in acemq("run", "made:create_app")
    assert "orders" in acemq("queues", "--app", "made:create_app")
    assert json.loads(acemq("asyncapi", "made:create_app"))["info"]["title"] == "shop"


STORE_AND_FUNCTION = """
from pathlib import Path
from sqlalchemy.ext.asyncio import create_async_engine
from acemq import App, DbIdempotencyStore

engine = create_async_engine("sqlite+aiosqlite:///shop.db")
claims = DbIdempotencyStore(engine)

def main(){annotation}:
    Path("called").touch()
    app = App("memory://", database=engine)
    app.outbox()
    return app
"""


@pytest.mark.full
@pytest.mark.parametrize(
    ("annotation", "is_factory"), [(" -> None", False), (" -> 'None'", False), ("", True), (" -> 'Service'", True)]
)
def test_tables_create_calls_a_function_beside_a_store_unless_it_returns_none(tmp_path, annotation, is_factory):
    (tmp_path / "worker.py").write_text(STORE_AND_FUNCTION.format(annotation=annotation))
    command = [sys.executable, "-m", "acemq.cli", "tables", "create", "--app", "worker:main"]
    subprocess.run(command, cwd=tmp_path, capture_output=True, check=True)
    tables = execute(f"sqlite:///{tmp_path}/shop.db", "SELECT name FROM sqlite_master")
    assert "acemq_idempotency" in tables
    assert (tmp_path / "called").exists() == ("acemq_outbox" in tables) == is_factory


CLASS_AS_FACTORY = """
import functools
from sqlalchemy.ext.asyncio import create_async_engine
from acemq import App

class Shop(App):
    def __init__(self, url: str = "memory://") -> None:
        super().__init__(url, database=create_async_engine("sqlite+aiosqlite:///shop.db"))
        self.outbox()

create_app = {factory}
"""


@pytest.mark.full
@pytest.mark.parametrize("factory", ["functools.partial(Shop, 'memory://')", "functools.cache(Shop)"])
def test_tables_create_calls_a_wrapped_class_although_its_constructor_returns_none(tmp_path, factory):
    (tmp_path / "shop.py").write_text(CLASS_AS_FACTORY.format(factory=factory))
    command = [sys.executable, "-m", "acemq.cli", "tables", "create", "--app", "shop:create_app"]
    subprocess.run(command, cwd=tmp_path, capture_output=True, check=True)
    assert "acemq_outbox" in execute(f"sqlite:///{tmp_path}/shop.db", "SELECT name FROM sqlite_master")
