"""`acemq ordered` and `acemq consumers`. `ACEMQ_WRITE_GOLDEN=1` writes the files in `golden` anew."""

import json
import os
import re
import socket
from pathlib import Path

import pytest

import acemq
from acemq.jobs import Jobs
from acemq.jobs.stores.registry import job_store_at
from acemq.ops.processes import control
from tests.cli.conftest import run as run
from tests.control.ledger import PARTITION, Entry, Ledger
from tests.support.waiting import until

GOLDEN = Path(__file__).parent / "golden"
HALTED = ("ledger", str(PARTITION))
_VARYING = (
    (r"\d{4}-\d\d-\d\d[ T][\d:]{8}(Z|[+-]\d{4})", "TIME"),
    (r'"handler_seconds": [\d.e-]+', '"handler_seconds": 0'),
    (r'"took": [\d.]+', '"took": 0'),
    (r'"lag": [\d.]+', '"lag": 0.0'),
    (r'"id": "[0-9a-f]{16}"', '"id": "ID"'),
    (rf'("pid": |@host:){os.getpid()}\b', r"\g<1>1"),
    (rf'"version": "{re.escape(acemq.__version__)}"', '"version": "VERSION"'),
)


@pytest.fixture(autouse=True)
def host(monkeypatch):
    monkeypatch.setattr(socket, "gethostname", lambda: "host")


@pytest.fixture
def acemq_url(url):
    return url


@pytest.fixture
def ask(run):
    """A command ends when all processes have answered, so none uses this time."""
    return lambda *words: run(*words, "--wait", "1h")


@pytest.fixture(params=["txt", "json"])
def golden(request, ask):
    """Run a command, and compare all that it prints with a file."""
    as_json = request.param == "json"

    async def golden(name, *words, code=0):
        ended = await ask(*words, *(["--json"] if as_json else []))
        text = ended.out + ended.err
        text = json.dumps(json.loads(text), indent=1) + "\n" if as_json else text
        for pattern, fixed in _VARYING:
            text = re.sub(pattern, fixed, text)
        file = GOLDEN / f"{name}.{request.param}"
        if os.environ.get("ACEMQ_WRITE_GOLDEN"):
            file.write_text(text)
        assert (ended.code, text) == (code, file.read_text())

    return golden


@pytest.mark.full
async def test_ordered_commands(ledger, golden):
    await ledger.halt(1, 2)
    await golden("ordered-ls", "ordered", "ls", code=1)
    await golden("ordered-skip", "ordered", "skip", *HALTED, "--yes")
    await until(lambda: ledger.halted_at == "m-2")
    ledger.closed.write_text("")
    await golden("ordered-resume", "ordered", "resume", *HALTED)
    await until(lambda: ledger.booked == [2, 3])


@pytest.mark.full
async def test_the_commands_say_that_an_undecodable_message_is_parked(ledger, mq, ask, run):
    await mq.send("ledger.0", {"account": "a", "number": "one"}, message_id="m-1")
    await until(lambda: ledger.halted_at == "m-1")
    listed, overview = (await ask("ordered", "ls")).out, (await run("overview")).out
    assert re.search(r"park +acemq ordered skip", listed)
    assert "acemq ordered ls" in overview
    assert "ordered resume" not in listed + overview
    assert "The message is in ledger.0.parked." in (await ask("ordered", "skip", *HALTED, "--yes")).out
    assert (await mq.depth("ledger.0.parked")).ready == 1


@pytest.mark.full
async def test_consumers_commands(ledger, golden):
    await golden("consumers-pause", "consumers", "pause", "ledger-notes")
    await golden("consumers-ls", "consumers", "ls")
    await golden("consumers-resume", "consumers", "resume", "ledger-notes")


async def test_a_skip_that_is_not_allowed_ends_with_3(tmp_path, url, golden):
    async with Ledger(tmp_path, url).running() as ledger:
        await ledger.halt(1)
        await golden("refused", "ordered", "skip", *HALTED, "--yes", code=3)
        assert ledger.halted_at == "m-1"


@pytest.mark.parametrize(
    ("words", "code"),
    [
        ("consumers ls", 0),
        ("ordered ls", 1),
        ("consumers pause orders", 4),
        ("ordered resume ledger 1", 4),
        ("ordered skip ledger 1 --yes", 4),
    ],
)
async def test_without_an_answer_a_command_names_the_option(ask, words, code):
    ended = await ask(*words.split())
    assert ended.code == code
    assert 'control="resume"' in ended.out + ended.err


@pytest.mark.parametrize(
    ("words", "code", "text"),
    [
        (f"ordered resume ledger {1 - PARTITION}", 2, "is not halted"),
        ("ordered resume ledger 9", 2, "has partitions 0 to 1, not 9"),
        ("ordered resume legder 0", 2, "consumes an ordered queue 'legder'"),
        (f"ordered skip ledger {PARTITION} --yes --message m-0", 2, "is halted at message m-1, not at m-0"),
        (f"ordered skip ledger {PARTITION}", 3, "add --message m-1 --yes"),
        ("consumers pause orders", 2, "no process that has answered consumes 'orders'"),
    ],
)
async def test_a_wrong_command_changes_nothing(ledger, ask, words, code, text):
    await ledger.halt(1)
    ended = await ask(*words.split())
    assert (ended.code, ended.out) == (code, "")
    assert text in ended.err
    assert (ledger.halted_at, ledger.queue.counters.resumed) == ("m-1", 0)


async def test_a_skip_whose_answer_is_lost_says_how_to_repeat_it_safely(ledger, ask, monkeypatch):
    skip = control.skip_message

    async def without_answers(*arguments, **options):
        await skip(*arguments, **options)
        return control.ControlResult()

    monkeypatch.setattr(control, "skip_message", without_answers)
    await ledger.halt(1, 2)
    ended = await ask("ordered", "skip", *HALTED, "--yes")
    assert ended.code == 4
    assert "may be done; see `acemq ordered ls`, or repeat it with --message m-1" in ended.err
    await until(lambda: ledger.halted_at == "m-2")
    assert (await ask("ordered", "skip", *HALTED, "--yes", "--message", "m-1")).code == 2
    assert ledger.halted_at == "m-2"


async def test_a_pause_that_one_process_refuses_is_partly_done_and_audited(ledger, tmp_path, url, ask):
    store = f"sqlite:///{tmp_path}/jobs.db"
    async with Jobs(job_store_at(store, prefix="shop_")) as jobs, Ledger(tmp_path, url, name="strict").running():
        ended = await ask("consumers", "pause", "ledger-notes", "--by", "amy", "--jobs", store, "--prefix", "shop_")
        (record,) = (await jobs.audit.page()).rows
    assert ended.code == 5
    assert f"strict@host:{os.getpid()} has refused" in ended.out
    assert (record.by, record.via, record.target) == ("amy", "cli", "ledger-notes")
    assert (record.affected, record.skipped) == (1, 1)


@pytest.mark.full
async def test_the_id_of_a_message_reaches_the_terminal_as_text_and_the_shell_as_one_word(ledger, ask):
    await ledger.halt(1, ids="$(x) \x1b[2J")
    ended = await ask("ordered", "ls")
    assert "\x1b" not in ended.out
    assert r"--message '$(x) \x1b[2J'" in ended.out
    assert (await ask("ordered", "skip", *HALTED, "--yes", "--message", r"$(x) \x1b[2J")).code == 0


async def test_queues_shows_the_partitions_for_the_name_of_an_ordered_queue(ledger, run):
    ended = await run("queues", "ledger")
    assert ended.code == 0
    assert [line.split()[0] for line in ended.out.splitlines()] == ["QUEUE", "ledger.0", "ledger.1"]


@pytest.mark.full
async def test_a_late_partition_is_shown_with_its_busiest_key(ledger, ask, monkeypatch):
    monkeypatch.setattr("acemq.engine.consuming.watching.lag.LagMeter.seconds", 90.0)
    await ledger.queue.send(Entry("a", 1))
    await until(lambda: ledger.booked)
    late = (await ask("ordered", "ls")).out.partition("LATE")[2]
    assert re.search(r"ledger, partition 0\nlag .*\nbusiest key +'a' \(100% of the time\)\nhandler time +\d", late)
    assert "make the handler quicker or the key finer" in late
