"""`acemq send`, and the commands that take the name of an ordered queue."""

import asyncio

import pytest
from typer.testing import CliRunner

from acemq import Route, Topology
from acemq.cli.commands import app
from acemq.cli.exit_codes import ExitCode
from acemq.core import headers as h
from tests.cli import bank
from tests.engine.queues import put
from tests.support.urls import memory_url

ENTRY = '{"account": "acct-7", "cents": 5}'
APP = ("--app", "tests.cli.bank:app")


acemq_url = pytest.fixture(memory_url)


@pytest.fixture(autouse=True)
async def declared(mq):
    await mq.declare(Topology().queue("orders").exchange("events", "topic").bind("orders", "events", "order.*"))
    await mq.ordered("ledger", bank.Entry).partitions(8).declare()
    await mq.pipeline("payments", bank.Entry).step("check", bank.check).start(only=[])


async def test_a_message_arrives_as_it_was_written(run, mq):
    text = '{"price": 1.10, "city": "Köln"}'
    sent = await run("send", "orders", text, "--id", "o-1", "--type", "placed", "--header", "x-link=a=b")
    assert (sent.code, sent.out) == (ExitCode.DONE, "Sent o-1 to orders.\n")
    got = await mq.pull("orders", bytes)
    assert (got.body, got.content_type, got.id, got.envelope.type) == (
        text.encode(),
        "application/json",
        "o-1",
        "placed",
    )
    assert got.headers == {"x-link": "a=b"}


async def test_to_an_exchange_with_json_output(run, mq):
    told = (await run("send", "--exchange", "events", "order.placed", "1", "--json")).json
    assert (told["kind"], told["affected"], told["receipt"]["routing_key"]) == ("acted", 1, "order.placed")
    assert (await mq.pull("orders", int)).id == told["receipt"]["message_id"]


async def test_a_delayed_message_is_not_there_yet(run, mq):
    sent = await run("send", "orders", "1", "--delay", "1h")
    assert (sent.code, await mq.pull("orders", int)) == (ExitCode.DONE, None)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
async def test_from_a_file_and_from_standard_input(run, mq, tmp_path, encoding):
    (file := tmp_path / "order.json").write_bytes('{\r\n "city": "Köln"\r\n}\r\n'.encode(encoding))
    await run("send", "orders", "--file", str(file))
    await asyncio.to_thread(CliRunner().invoke, app, ["send", "orders"], input=file.read_bytes())
    assert [each.payload for each in await mq.pull_many("orders", dict)] == [{"city": "Köln"}] * 2


@pytest.mark.parametrize("words", [("--key", "acct-7"), APP])
async def test_the_key_chooses_the_partition(run, mq, words):
    sent = await run("send", "ledger", ENTRY, *words)
    assert sent.out.endswith(" to ledger.6.\n"), sent.err
    assert (await mq.pull("ledger.6", bank.Entry)).payload == bank.Entry("acct-7", 5)


async def test_a_run_of_a_pipeline_has_all_steps_of_the_program(run, mq):
    assert (await run("send", "payments", ENTRY, *APP)).code == ExitCode.DONE
    got = await mq.pull("payments.check", bank.Entry)
    assert (got.payload.cents, Route.of(got).steps) == (5, ("check", "book"))


async def test_the_codec_of_the_program_writes_the_payload(run, mq):
    await run("send", "orders", "[1]", "--app", "tests.cli.bank:packed")
    assert (await mq.pull("orders", bytes)).body == b"\x91\x01"


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("orders", "{id: 1}"), "line 1, column 2"),
        (("orders", __file__), "write --file"),
        (("orders", "[NaN]"), "no NaN in JSON"),
        (("orders", '{"a": 1, "a": 2}'), "'a' twice"),
        (("orders", '"\\ud800"'), "not sent"),
        (("orders", "[" * 100_000), "cannot be sent as JSON"),
        (("orders",), "standard input is empty"),
        (("orders", "1", "--file", "x"), "only one of them"),
        (("orders", "--file", "no-such.json"), "cannot be read"),
        (("orders", "1", "--header", "x-tenant: a"), "NAME=VALUE"),
        (("orders", "1", "--header", "x-acemq-id=1"), "x-acemq-"),
        (("orders", "1", "--key", "a"), "not an ordered queue"),
        (("ordres", "1"), "no queue 'ordres'. Check the name"),
        (("ledger", "1"), "add --key"),
        (("ledger", "1", "--key", "a", "--delay", "1s"), "keeps their order"),
        (("ledger", '{"account": "a"}', *APP), "cents"),
        (("ledger", ENTRY, "--key", "b", *APP), "reads the key 'acct-7'"),
        (("payments", ENTRY), "add --app"),
        (("--exchange", "evnets", "a", "1"), "no exchange 'evnets'"),
        (("--exchange", "events", "user.left", "1"), "no queue is bound"),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
async def test_bad_input_is_refused_with_its_reason(run, mq, words, reason):
    ended = await run("send", *words)
    assert (ended.code, reason in ended.err, await mq.pull("orders", bytes)) == (ExitCode.USAGE, True, None), ended.err


async def test_a_program_with_another_number_of_partitions_is_refused(run, mq):
    await mq.delete("ledger.7")
    ended = await run("send", "ledger", ENTRY, *APP)
    assert (ended.code, "8 partitions in the program, and 7" in ended.err) == (ExitCode.USAGE, True)


async def test_the_commands_for_dead_letters_cover_all_partitions(run, mq):
    for partition in (1, 5, 6):
        await mq.declare(Topology().queue(f"ledger.{partition}.dlq"))
        await put(mq, f"ledger.{partition}.dlq", {h.ID: f"m-{partition}"}, b"1")

    async def column(key, *words):
        return [each[key] for each in (await run(*words, "--json")).json["items"]]

    assert await column("dead", "queues", "ledger") == [None, 1, None, None, None, 1, 1, None]
    for name in ("ledger", "ledger.dlq"):
        assert await column("of", "dlq", "ls", name) == ["ledger.1", "ledger.5", "ledger.6"]
    assert await column("id", "dlq", "show", "ledger.dlq", "--limit", "2") == ["m-1", "m-5"]
    assert (await run("dlq", "purge", "ledger.dlq", "--where", "id=m-5", "--yes", "--json")).json["affected"] == 1
    replayed = await run("replay", "ledger.dlq", "--yes", "--topology", "tests.cli.bank:app")
    assert (replayed.code, "2 of 2 replayed into ledger.1 (1), ledger.6 (1)" in replayed.out) == (ExitCode.DONE, True)


async def test_a_queue_of_several_classes_asks_for_the_type(run):
    words = ("send", "ledger", ENTRY, "--key", "a", "--app", "tests.cli.bank:mixed")
    assert "--type" in (await run(*words)).err
    assert (await run(*words, "--type", "entry")).code == ExitCode.DONE
