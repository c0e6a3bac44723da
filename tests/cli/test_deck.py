"""`acemq deck` as a process: its link, its form, its sources and its end."""

import asyncio
import logging
import os
import re
import signal
import socket
import subprocess
import sys
import zipfile
from pathlib import Path

import httpx
import pytest

from acemq import DbJobStore
from acemq.jobs import Jobs
from tests.app.conftest import start as start
from tests.cli.deck_link import link_of

ROOT = Path(__file__).parents[2]
TOKEN = "a-token-with-thirty-two-characters"


@pytest.fixture
async def store(tmp_path):
    url = f"sqlite:///{tmp_path}/jobs.db"
    async with Jobs(DbJobStore(url, create_schema=True)) as jobs:

        @jobs.task("mail.send", queue="mail")
        async def send(): ...

        await send.enqueue()
    return url


def browser():
    return httpx.AsyncClient(follow_redirects=True, timeout=30, trust_env=False)


@pytest.mark.full
async def test_the_link_signs_in_and_a_signal_ends_the_command(start, store):
    deck = start("--port=0", "--by", "amy", "--title", "shop", name="deck", ACEMQ_DATABASE_URL=store)
    link = await link_of(deck)
    assert link.startswith("http://127.0.0.1:")
    async with browser() as amy:
        assert (await amy.get(link.partition("?")[0])).status_code == 403
        page = await amy.get(link)
        assert (page.status_code, page.url.query) == (200, b"")
        assert "has 1 pending job and no live worker" in page.text
        assert "outbox" not in page.text.lower()  # the database lacks its table
    assert (await deck.ends_on(signal.SIGTERM))[0] == 0
    assert deck.output.splitlines()[1:] == [link]


@pytest.mark.full
async def test_with_a_shared_token_a_form_asks_for_it(start, store):
    deck = start("--port=0", "--jobs", store, "--role", "view", name="deck", ACEMQ_DECK_TOKEN=TOKEN)
    link = await link_of(deck)
    assert TOKEN not in deck.output
    async with browser() as bob:
        assert 'name="token"' in (await bob.get(link)).text
        form = {"token": TOKEN, "name": "bob"}
        page = await bob.post(f"{link}sign-in", data=form, headers={"Sec-Fetch-Site": "same-origin"})
        assert (page.status_code, str(page.url)) == (200, link)
    assert (await deck.ends_on(signal.SIGINT))[0] == 0


@pytest.mark.full
async def test_it_starts_while_its_broker_is_away_and_finds_it_later(start, start_redis):
    server = start_redis()
    server.kill()
    deck = start("--port=0", "--url", server.url, name="deck")
    async with browser() as amy:
        page = await amy.get(await link_of(deck))
        assert (page.status_code, "no answer" in page.text.lower()) == (200, True)
        server.start()
        async with asyncio.timeout(60):
            while "no answer" in (await amy.get(page.url)).text.lower():
                await asyncio.sleep(0.5)
    assert (await deck.ends_on())[0] == 0


@pytest.mark.full
async def test_the_demo_runs_from_a_wheel_and_ignores_configured_sources(start, tmp_path):
    build = [sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", "--wheel-dir", str(tmp_path), str(ROOT)]
    await asyncio.to_thread(subprocess.run, build, check=True)
    with zipfile.ZipFile(next(tmp_path.glob("acemq-*.whl"))) as wheel:
        wheel.extractall(tmp_path)  # the folder of a command is the first place for its imports
    deck = start("--demo", "--port=0", name="deck", ACEMQ_JOBS_URL="nonsense", PYTHONPATH=os.fspath(tmp_path))
    async with browser() as amy:
        page = await amy.get(await link_of(deck))
        assert "departures.locate.dlq" in page.text
        styles = await amy.get(page.url.join(re.search(r'stylesheet" href="([^"]+)', page.text)[1]))
        assert "--accent" in styles.text
    assert (await deck.ends_on(signal.SIGINT))[0] == 0
    assert len(deck.output.splitlines()) == 2


@pytest.fixture
def acemq_url():
    return ""


@pytest.fixture
def own_logging(monkeypatch):
    """The command replaces the handlers of the root logger."""
    monkeypatch.setattr(logging.root, "handlers", [])
    monkeypatch.setattr(logging.root, "level", logging.root.level)


@pytest.mark.usefixtures("own_logging")
@pytest.mark.parametrize(
    ("words", "token", "reason"),
    [
        ("--host 127.0.0.2", "", "set ACEMQ_DECK_TOKEN to at least 32 random characters"),
        ("--host 127.0.0.2", "x" * 31, "ACEMQ_DECK_TOKEN is too short"),
        ("--by amy", TOKEN, "leave out --by"),
        ("--role root", "", "'root' is not one of"),
        ("--port 65536", "", "65535"),
        ("--port {taken}", "", "is in use; name another with --port"),
        ("--port 0", "", "no broker, job store or database is named"),
        ("--port 0 --database sqlite:///{empty}", "", "neither a job store nor an outbox"),
    ],
)
async def test_wrong_usage_ends_with_code_2(run, monkeypatch, tmp_path, words, token, reason):
    monkeypatch.setenv("ACEMQ_DECK_TOKEN", token)
    (empty := tmp_path / "empty.db").touch()
    with socket.create_server(("127.0.0.1", 0)) as taken:
        ended = await run("deck", *words.format(taken=taken.getsockname()[1], empty=empty).split())
    assert (ended.code, ended.out) == (2, "")
    assert reason in ended.err
