"""`ACEMQ_LOOP` chooses the event loop wherever acemq starts one for a program's code."""

import os
import subprocess
import sys

import psycopg
import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from tests.support.waiting import LIMIT_SECONDS, NEVER

PROGRAM = """
import asyncio, os, signal
import acemq

app = acemq.App("memory://", name="shop")
app.declare(acemq.Topology().queue("orders"))

@app.on_start
async def send(mq):
    await mq.send("orders", 1)

@app.consume("orders", int)
async def handle(order):
    print("loop of", type(asyncio.get_running_loop()).__module__, flush=True)
    os.kill(os.getpid(), signal.SIGTERM)
"""
WITH_A_POLICY = "import asyncio, uvloop; asyncio.set_event_loop_policy(uvloop.EventLoopPolicy())\n"


def run(folder, program, loop):
    (folder / "shop.py").write_text(program)
    command, environment = [sys.executable, "-m", "acemq", "run", "shop:app"], os.environ | {"ACEMQ_LOOP": loop}
    options = {"capture_output": True, "text": True, "timeout": LIMIT_SECONDS}
    return subprocess.run(command, cwd=folder, env=environment, check=False, **options)


@pytest.mark.parametrize(
    ("loop", "first", "module"),
    [
        ("uvloop", "", "uvloop"),
        pytest.param("", "", "asyncio", marks=pytest.mark.full),
        pytest.param("", WITH_A_POLICY, "uvloop", marks=pytest.mark.full),
        pytest.param("Selector", WITH_A_POLICY, "asyncio", marks=pytest.mark.full),
    ],
    ids=["uvloop", "default", "policy", "selector"],
)
def test_a_handler_runs_in_the_chosen_loop(tmp_path, loop, first, module):
    ran = run(tmp_path, first + PROGRAM, loop)

    assert ran.returncode == 0, ran.stderr
    assert ran.stdout.startswith(f"loop of {module}")


def test_a_command_refuses_an_unknown_loop_before_it_imports_the_program(tmp_path):
    ran = run(tmp_path, "print('imported')", "trio")

    assert (ran.returncode, ran.stdout) == (2, "")
    assert ran.stderr == "ACEMQ_LOOP='trio' must be one of default, selector, uvloop\n"


def test_the_blocking_api_names_the_missing_extra(monkeypatch):
    monkeypatch.setenv("ACEMQ_LOOP", "uvloop")
    monkeypatch.setitem(sys.modules, "uvloop", None)

    with pytest.raises(acemq.MissingExtraError, match=r"acemq\[uvloop\]"), acemq.blocking.connect("memory://"):
        pass


async def test_a_loop_that_psycopg_refuses_is_no_outage():
    async def refuse():
        raise psycopg.InterfaceError("Psycopg cannot use the 'ProactorEventLoop' to run in async mode.")

    engine = create_async_engine("postgresql+psycopg://localhost/shop", async_creator=refuse)

    with pytest.raises(acemq.ConfigurationError, match="ACEMQ_LOOP=selector"):
        await acemq.connect("postgresql://localhost/shop", engine=engine, connect_timeout=NEVER)

    app = acemq.App("memory://", database=engine)
    app.outbox()
    with pytest.raises(acemq.ConfigurationError, match="ACEMQ_LOOP=selector"):
        async with app.lifespan():
            pass
