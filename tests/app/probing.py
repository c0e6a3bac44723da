"""A worker with probes, and what they answer."""

import json
import urllib.request
from collections.abc import Callable
from typing import Any
from urllib.error import HTTPError, URLError

from tests.support.waiting import LIMIT_SECONDS

WORKER = """
import os, time
from pathlib import Path
from acemq import App, Topology
from acemq.cli.run import probes

if "FIRST" in os.environ:
    probes.STANDSTILL_SECONDS = 1.5  # instead of 30

def wait_for(name):
    while not Path(name).exists():
        time.sleep(0.01)

wait_for("imported")
app = App(name="worker")
app.declare(Topology().queue("computes").queue("blocks"))

@app.on_start
async def begin(mq):
    await mq.send(os.environ.get("FIRST", "computes"), 1)

@app.consume("computes", int)
def compute(message):
    print("computing", flush=True)
    wait_for("computed")

@app.consume("blocks", int)
async def block(message):
    print("blocking", flush=True)
    wait_for("gone on")

@app.on_stop
async def end(mq):
    print("ending", flush=True)
    import asyncio
    while not Path("ended").exists():
        await asyncio.sleep(0.01)
"""


def asked(port: int, path: str) -> tuple[int, Any]:
    """Status and answer; 0 while nothing listens."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=LIMIT_SECONDS) as answer:
            return answer.status, json.load(answer)
    except HTTPError as refusal:
        with refusal:
            return refusal.code, json.load(refusal) if refusal.code == 503 else None
    except URLError:
        return 0, None


def answers(port: int, *expected: int) -> Callable[[], bool]:
    def answers() -> bool:
        return [asked(port, path)[0] for path in ("/live", "/ready", "/health")] == list(expected)

    return answers
