"""`acemq run --reload`: the program starts again when its files change, and not otherwise."""

import signal
from pathlib import Path

import pytest

from acemq import AceMQ
from acemq.cli.exit_codes import ExitCode
from tests.app.conftest import Start, write
from tests.support.waiting import until

PROGRAM = """
import os
from acemq import App, Topology
from tests.crash.recording import Recorder

recorder = Recorder(os.environ["RECORD"])
queue = os.environ["QUEUE"]
app = App(name="greeter")
app.declare(Topology().queue(queue))

@app.on_start
async def begin(mq):
    recorder.note("up")

@app.on_stop
async def end(mq):
    recorder.note("down")

@app.consume(queue, str, exclusive=True)
async def greet(message):
    recorder.note("greeted", message.id)
"""


def save(path: Path, text: str) -> None:
    """As editors do."""
    new = path.with_suffix(".new")
    new.write_text(text)
    new.rename(path)


@pytest.mark.full
async def test_each_change_starts_the_program_again_once_and_an_error_waits_for_the_next(
    start: Start, mq: AceMQ, url: str, name: str
) -> None:
    pytest.importorskip("watchfiles")
    file = start.folder / "shop.py"
    write(start.folder, PROGRAM)
    worker = start("shop:app", "--reload", url=url, QUEUE=name, PYTHONPATH=str(Path(__file__).parents[2]))

    async def works_after(starts: int) -> None:
        await until(lambda: worker.output.count("has started") == starts)
        sent = await mq.send(name, "hello")  # writes into the same folder if the broker is a file
        await until(lambda: sent.message_id in start.recorder.ids("greeted"))

    try:
        await works_after(1)
        save(file, PROGRAM)
        save(file, PROGRAM)
        await works_after(2)
        save(file, "app = (")
        await worker.shows("starts again when a .py file changes")
        save(file, PROGRAM)
        await works_after(3)
        assert worker.output.count("shop cannot be imported: SyntaxError") == 1, worker.output
        assert worker.output.count("changed, and the program starts again") == 3, worker.output
        assert (await worker.ends_on(signal.SIGINT))[0] == ExitCode.DONE, worker.output
        ups_and_downs = [line.what for line in start.recorder.lines() if line.what != "greeted"]
        assert ups_and_downs == ["up", "down"] * 3
    finally:
        for suffix in ("", ".dlq", ".parked"):
            await mq.delete(f"{name}{suffix}")


async def test_it_names_the_extra_that_it_needs(start: Start) -> None:
    write(start.folder, "raise ModuleNotFoundError(name='watchfiles')", "watchfiles.py")
    worker = start("shop:app", "--reload", url="memory://")
    assert await worker.ended() == ExitCode.USAGE
    assert 'pip install "acemq[reload]"' in worker.output
