"""The timeline in `acemq jobs show`, `--repeat-step`, and `acemq dlq correct`."""

import json
import re
import time

import pytest

from acemq import Ack, RetryPolicy, Topology, connect
from acemq.cli.exit_codes import ExitCode
from acemq.jobs import JobContext
from tests.cli import bank
from tests.cli.job_commands import jobs as jobs
from tests.support.urls import memory_url

APP = ("--app", "tests.cli.bank:discreet")


acemq_url = pytest.fixture(memory_url)


def words(ended):
    return " ".join((ended.out + ended.err).split())


@pytest.mark.full
async def test_a_failed_step_is_shown_and_repeated_after_a_confirmation(run, jobs):
    carriers = []

    @jobs.task("fulfil", retry=RetryPolicy.none(), redact=["card"])
    async def fulfil(job: JobContext, card: str) -> None:
        await job.step("validate", str.upper, card)
        try:
            await job.step("ship it", carriers.pop)
        except IndexError:
            await job.step("alert", int)
            raise
        await job.wait_for("delivered", None)

    first, second = await jobs.enqueue_many([fulfil.call("visa"), fulfil.call("amex")])
    await jobs.run("default", until_idle=True)
    shown = words(await run("jobs", "show", first.id))
    rows = ('step validate done 1 "•••"', "step ship it failed 1 IndexError", "step alert done")
    assert "failed 1 IndexError:" not in shown  # The recorded text may quote the redacted argument.
    assert sorted(rows, key=shown.index) == list(rows)
    assert f"acemq jobs requeue {first.id} '--repeat-step=ship it'" in shown
    assert (await run("jobs", "show", first.id, "--reveal", "--json")).json["timeline"][0]["result"] == "VISA"

    assert "name one of 'ship it'" in words(await run("jobs", "requeue", first.id, "--repeat-step", "ship"))
    repeat = ("jobs", "requeue", "--task", "fulfil", "--repeat-step", "ship it")
    for options, code in (((), ExitCode.REFUSED), (("--dry-run", "--yes"), ExitCode.DONE)):
        asked = await run(*repeat, *options)
        assert (asked.code, "step alert done 2" in words(asked), (await first.get()).state) == (code, True, "dead")
    assert "2 jobs requeued" in words(await run(*repeat, "--yes"))
    carriers += ["a", "b"]
    await jobs.run("default", until_idle=True)
    assert carriers == []
    assert "after 3 steps. No further step runs, not even one in `finally`" in words(
        await run("jobs", "cancel", second.id)
    )


async def test_the_fault_of_a_workflow_that_rejects_itself_leads_to_its_failed_step(run, jobs):
    @jobs.task("fulfil", retry=RetryPolicy.none())
    async def fulfil(job: JobContext) -> Ack | None:
        try:
            await job.step("ship", int, "away")
        except ValueError:
            await job.step("alert", int)
            return Ack.reject("not shipped")

    handle = await fulfil.enqueue()
    await jobs.run("default", until_idle=True)
    job = await handle.get()
    assert "--repeat-step ship" in job.last_error
    listed = words(await run("jobs", "ls", "--fault", job.fault))
    assert f"acemq jobs requeue --fault {job.fault} --repeat-step=ship" in listed
    assert "After you have corrected the cause" not in listed


@pytest.fixture
async def salary(mq):
    await mq.declare(Topology().queue("salaries", dead_letter=True))
    await mq.send("salaries.dlq", bank.Entry("amy@example.org", -5), message_id="s-1", codec=bank.CIPHER)


async def test_a_dead_letter_is_shown_and_corrected_with_the_codec_of_its_consumer(run, mq, salary):
    assert '"cents": -5' in (await run("dlq", "show", "salaries.dlq", "s-1", *APP)).out
    correct, body = ("dlq", "correct", "salaries.dlq", "s-1"), '{"account": "amy@example.org", "cents": 5}'
    assert "cannot decode the body" in words(await run(*correct, body, "--yes"))
    assert "missing required field" in words(await run(*correct, "{}", "--yes", *APP))
    asked = await run(*correct, body, *APP)
    assert (asked.code, '- "cents": -5 + "cents": 5' in words(asked)) == (ExitCode.REFUSED, True)
    assert (await run(*correct, body, "--yes", "--json", *APP)).json["queue"] == "salaries"
    assert bank.CIPHER.decode((await mq.pull("salaries", bytes)).body, bank.Entry).cents == 5
    assert await mq.replay("salaries.dlq").pending() == 0


@pytest.mark.full
async def test_erase_reads_dead_letters_with_the_codec_of_their_consumer(run, mq, salary):
    assert "could not be decoded" not in words(await run("erase", "amy@example.org", "--yes", "--timeout", "2s", *APP))
    assert await mq.replay("salaries.dlq").pending() == 0


async def test_a_shown_body_is_json_with_the_same_values(run, mq, salary):
    body = {"name": "Ada\N{NO-BREAK SPACE}Löwe\x7f\U000e0001 " * 20}
    await mq.send("salaries.dlq", body, message_id="s-2")
    shown = (await run("dlq", "show", "salaries.dlq", "s-2")).out
    assert (json.loads(shown[shown.index("\n{") :]), "Löwe" in shown) == (body, True)


async def test_a_correction_warns_of_a_field_that_the_handler_lacks(run, salary):
    correct = ("dlq", "correct", "salaries.dlq", "s-1", '{"account": "amy", "cents": 5, "cnets": 5}', *APP)
    assert "Warning: the handler's class does not have $.cnets" in words(await run(*correct))
    assert (await run(*correct, "--yes", "--json")).json["unknown_fields"] == ["$.cnets"]


@pytest.mark.parametrize(("size", "reason"), [(4_000_000_000, "too large for a message"), (0, "are allowed")])
async def test_a_correction_keeps_to_the_size_limit(run, tmp_path, size, reason):
    async with connect(url := f"sqlite:///{tmp_path}/queues.db?max_message=2048") as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        await mq.send("orders.dlq", "x" * 100, message_id="o-1")
        with (file := tmp_path / "body.json").open("w") as opened:
            opened.write(json.dumps("x" * 2_100))
            opened.truncate(size or None)  # The file is sparse.
        refused = await run("dlq", "correct", "orders.dlq", "o-1", "--file", str(file), "--yes", "--url", url)
        file.unlink()
        assert (refused.code, reason in words(refused)) == (ExitCode.USAGE, True)
        assert await mq.replay("orders.dlq").pending() == 1


async def test_the_preview_of_a_large_body_shows_its_first_change(run, mq, salary):
    numbers = [number % 150 for number in range(100_000)]
    await mq.send("salaries.dlq", numbers, message_id="s-2")
    began = time.process_time()
    asked = await run("dlq", "correct", "salaries.dlq", "s-2", json.dumps([*numbers[:9_000], -7, *numbers[::-1]]))
    assert (asked.code, "149,-7,99" in words(asked)) == (ExitCode.REFUSED, True)
    assert time.process_time() - began < 10


async def test_one_of_two_messages_with_one_id_is_chosen_by_its_reference(run, mq):
    await mq.declare(Topology().queue("payments", dead_letter=True))
    for body in ("original", "duplicate"):
        await mq.send("payments.dlq", body, message_id="pay-1")
    refused = await run("dlq", "correct", "payments.dlq", "pay-1", '"new"', "--yes")
    references = re.findall(r"pay-1@\w+", refused.err)
    assert (refused.code, len(references)) == (2, 2)
    assert "duplicate" in (await run("dlq", "show", "payments.dlq", references[1])).out
    assert (await run("dlq", "correct", "payments.dlq", references[1], '"new"', "--yes")).code == 0
    assert "original" in (await run("dlq", "show", "payments.dlq", "pay-")).out
