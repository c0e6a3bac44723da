"""The commands leave a message whose failure has had a final notice, unless they have `--force`."""

import pytest

from acemq.cli.exit_codes import ExitCode
from tests.support.announcing import REASON, depths, fail
from tests.support.urls import short_memory_url

CORRECT = ("dlq", "correct", "charges.dlq", "o-1", '"order-2"', "--yes")


acemq_url = pytest.fixture(short_memory_url)


@pytest.mark.parametrize(
    ("words", "code", "left"),
    [
        (("dlq", "show", "charges.dlq"), ExitCode.DONE, 2),
        (("dlq", "show", "charges.dlq", "o-1"), ExitCode.DONE, 2),
        (("replay", "charges.dlq", "--dry-run"), ExitCode.PARTLY, 2),
        (("replay", "charges.dlq", "--yes"), ExitCode.PARTLY, 1),
        (CORRECT, ExitCode.REFUSED, 2),
    ],
    ids=["show", "show one", "dry run", "replay", "correct"],
)
async def test_a_command_leaves_the_message_and_names_the_reason_without_an_app(run, mq, words, code, left):
    await fail(mq)
    ended = await run(*words)
    assert (ended.code, await depths(mq)) == (code, [left, 2 - left])
    said = " ".join(ended.out.split())
    assert f"1 message stays, as {REASON}. If that work is still wanted, replay it with --force." in said
    assert "force=True" not in said + ended.err


@pytest.mark.parametrize(
    ("words", "left"),
    [
        (("replay", "charges.dlq", "--yes", "--force"), [0, 2]),
        ((*CORRECT, "--force"), [1, 1]),
        (("dlq", "purge", "charges.dlq", "--where", "id=o-1", "--yes"), [1, 0]),
    ],
    ids=["replay", "correct", "purge"],
)
async def test_force_replays_it_and_a_purge_needs_none(run, mq, words, left):
    await fail(mq)
    assert ((await run(*words)).code, await depths(mq)) == (ExitCode.DONE, left)


@pytest.mark.parametrize(("where", "is_forced"), [((), False), (("--where", "id=o-1"), True)], ids=["some", "all"])
async def test_the_suggested_replay_has_force_if_all_messages_need_it(run, mq, where, is_forced):
    await fail(mq)
    ended = await run("dlq", "show", "charges.dlq", *where)
    (suggested,) = (line for line in ended.out.splitlines() if "acemq replay" in line)
    assert ("--force" in suggested) == is_forced


async def test_the_json_counts_the_messages_that_need_force(run, mq):
    await fail(mq)
    assert (await run("dlq", "show", "charges.dlq", "--json")).json["needs_force"] == {REASON: 1}
    assert (await run("replay", "charges.dlq", "--dry-run", "--json")).json["skipped"] == {"needs_force": 1}


async def test_explain_says_why_it_waits(run, mq):
    await fail(mq)
    ended = await run("explain", "o-1", "--topology", "tests.support.announcing:TOPOLOGY")
    assert f"it is replayed only by force, as {REASON}" in " ".join(ended.out.split())
