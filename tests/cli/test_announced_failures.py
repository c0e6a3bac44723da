"""Before a replay, the commands say that the failures have had notices."""

import pytest

from acemq.cli.exit_codes import ExitCode
from tests.announcing import fail

APP = ("--app", "tests.announcing:app")


@pytest.fixture
def acemq_url(name):
    return f"memory://{name[-24:].strip('-')}"


@pytest.mark.parametrize(
    ("words", "code"),
    [
        (("dlq", "show", "charges.dlq"), ExitCode.DONE),
        (("dlq", "show", "charges.dlq", "o-1"), ExitCode.DONE),
        (("replay", "charges.dlq", "--dry-run"), ExitCode.DONE),
        (("replay", "charges.dlq"), ExitCode.REFUSED),
        (("dlq", "correct", "charges.dlq", "o-1", '"order-2"'), ExitCode.REFUSED),
    ],
    ids=["show", "show one", "dry run", "replay", "correct"],
)
async def test_a_command_names_the_queue_of_the_notices_before_anything_is_replayed(run, mq, words, code):
    await fail(mq, "charges.dlq")
    ended = await run(*words, *APP)
    assert (ended.code, (await mq.depth("charges.dlq")).ready) == (code, 1)
    assert "Warning: These failures were announced to declines, and a replay takes no notice back." in ended.out


@pytest.mark.parametrize(
    ("failed", "source", "queues"),
    [
        ("charges.parked", "charges.parked", ["declines"]),
        ("ledger.1.dlq", "ledger.1.dlq", ["ledger.failed"]),
        ("ledger.1.dlq", "ledger.dlq", ["ledger.failed"]),
        ("money.dlq", "money.dlq", ["refunds.failed"]),
        ("mails.dlq", "mails.dlq", []),
        ("charges.dlq", "charges", []),
    ],
)
async def test_only_the_handlers_whose_failures_lie_in_the_queue_count(run, mq, failed, source, queues):
    await fail(mq, failed)
    assert (await run("dlq", "show", source, "--json", *APP)).json["notices_to"] == queues
    assert ("announced" in (await run("dlq", "show", source, *APP)).out) == bool(queues)


async def test_the_result_of_a_dry_run_has_the_queue_of_the_notices(run, mq):
    await fail(mq, "charges.dlq")
    assert (await run("replay", "charges.dlq", "--dry-run", "--json", *APP)).json["notices_to"] == ["declines"]
