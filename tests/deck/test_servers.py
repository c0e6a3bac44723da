"""Each repair through the Deck's routes, on each server, and beside a process that answers late."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from fastapi import FastAPI

import acemq
from acemq import App, DbJobStore, FatalError, MemoryJobStore, PartitionFailure, RedisJobStore, RetryPolicy, Topology
from acemq.control import listener
from acemq.deck import Deck
from acemq.jobs import Jobs
from acemq.ops.processes import control
from tests.deck.confirming import confirm
from tests.deck.job_repairs import edit_requeue_and_cancel
from tests.deck.shop import Visitor, by_header
from tests.support.waiting import NEVER, until, until_async
from tests.transports.aws.conftest import closed_endpoint as closed_endpoint
from tests.transports.aws.conftest import one_authority as one_authority
from tests.transports.aws.conftest import only_loopback as only_loopback
from tests.transports.aws.conftest import short_pauses as short_pauses
from tests.transports.aws.conftest import stub as stub
from tests.transports.kafka.conftest import other as other

BROKERS = ("rabbit", "kafka", "redis", "sqs", "postgres")


@pytest.fixture(params=["memory", *(pytest.param(each, marks=pytest.mark.full) for each in BROKERS)])
def broker_url(request):
    fixture = request.getfixturevalue
    match request.param:
        case "memory":
            return fixture("url")
        case "kafka":
            return f"{fixture('kafka').url}?prefix={fixture('other').prefix}&partitions=1"
        case "sqs":
            return fixture("stub").url
        case "postgres":
            return f"{(url := fixture('postgres_url'))}{'&' if '?' in url else '?'}create_schema=true"
        case server:
            return fixture(f"{server}_url")


class Bank:
    """Its handlers fail at the amounts in `refused`."""

    def __init__(self, url, name):
        self.app = app = App(url, name="bank", control="all")
        self.refused, self.handled, self.failed = {1, 2, 3, 11, 12}, [], []
        self.payments, self.ledger = f"payments-{name[-8:]}", f"ledger-{name[-8:]}"
        app.declare(Topology().queue(self.payments, dead_letter=True))
        self.ordered = app.ordered(self.ledger, int).partitions(1).keyed_by(lambda _: "a")
        self.ordered = self.ordered.on_failure(PartitionFailure.STOP)

        async def book(cents: int) -> None:
            if cents in self.refused:
                self.failed.append(cents)
                raise FatalError(f"{cents} is refused")
            self.handled.append(cents)

        app.consume(self.payments, int)(book)
        self.ordered.consume(retry=RetryPolicy.none())(book)

    async def until_halted(self, id):
        async def is_halted():
            return id in [each.message_id for each in (await control.read_processes(self.app.mq)).halts]

        await until_async(is_halted)

    async def until_dead(self, count):
        async def are_dead():
            return (await self.app.mq.depth(f"{self.payments}.dlq")).ready == count

        await until_async(are_dead)


@pytest.mark.timeout(300)
async def test_replay_correction_purge_resume_and_skip(broker_url, name, one_process):
    bank = Bank(broker_url, name)
    amy, source = Visitor(Deck(bank.app, authorize=by_header)), f"{bank.payments}.dlq"
    async with bank.app.lifespan():
        for cents in (1, 2, 3):
            await bank.app.mq.send(bank.payments, cents, message_id=f"p-{cents}")
        await bank.until_dead(3)
        bank.refused.remove(1)
        preview = await amy.press(await amy.open(f"dead/{source}/p-1"), "Replay")
        assert "1 replayed" in (await confirm(amy, preview, "replay 1")).text
        await until(lambda: bank.handled == [1])
        form = await amy.press(await amy.open(f"dead/{source}/p-2"), "Correct")
        assert "is corrected" in (await amy.press(form, "Correct and replay", body="200")).text
        await until(lambda: bank.handled == [1, 200])
        preview = await amy.press(await amy.open(f"dead/{source}/p-3"), "Purge it")
        assert "1 purged" in (await confirm(amy, preview, "purge 1")).text
        await bank.until_dead(0)

        for cents in (11, 12, 13):
            await bank.ordered.send(cents, message_id=f"e-{cents}")
        await bank.until_halted("e-11")
        bank.refused.remove(11)
        page = f"queues/ordered/{bank.ledger}"
        assert "is resumed" in (await amy.press(await amy.open(page), "Resume partition 0")).text
        await bank.until_halted("e-12")
        form = await amy.press(await amy.open(page, said="again"), "Skip the message")
        assert "is skipped" in (await confirm(amy, form, "skip 1")).text
        await until(lambda: bank.handled == [1, 200, 11, 13])
        assert "12 is refused" in (await amy.open(f"dead/{bank.ledger}.0.dlq/e-12")).text


@asynccontextmanager
async def beside_a_prompt_process(bank, url, monkeypatch, delay):
    """Halt the bank's partition. Yields a visitor of a new Deck, which the bank answers after `delay`."""
    report = listener.Listener._report

    async def late(self, request):
        await asyncio.sleep(delay if self._process.name == "bank" else 0)
        await report(self, request)

    async with bank.app.lifespan(), acemq.connect(url, control="resume"):
        await bank.ordered.send(11, message_id="e-11")
        await bank.until_halted("e-11")
        monkeypatch.setattr(listener.Listener, "_report", late)
        yield lambda: Visitor(Deck(bank.app, authorize=by_header))


@pytest.mark.parametrize("broker_url", ["memory", pytest.param("rabbit", marks=pytest.mark.full)], indirect=True)
async def test_the_first_pages_wait_for_a_process_that_answers_after_a_second(broker_url, name, monkeypatch):
    bank = Bank(broker_url, name)
    async with beside_a_prompt_process(bank, broker_url, monkeypatch, 1) as visitor:
        assert "1 partition halted" in (await visitor().open(f"queues/ordered/{bank.ledger}")).text
        tree = await (amy := visitor()).open("explain/e-11")
        assert ("Halted" in tree.text, "11 is refused" in tree.text) == (True, True)
        bank.refused.clear()
        await amy.press(tree, "Resume partition 0")
        await until(lambda: bank.handled == [11])


async def test_a_partition_whose_process_does_not_answer_is_named(url, name, monkeypatch):
    bank = Bank(url, name)
    async with beside_a_prompt_process(bank, url, monkeypatch, NEVER.total_seconds()) as visitor:
        for address in ("", "explain/e-11"):
            assert f"so each may be halted: {bank.ledger}.0." in (await visitor().open(address)).text


@pytest.mark.parametrize(
    "server", ["memory", *(pytest.param(each, marks=pytest.mark.full) for each in ("postgres", "redis"))]
)
async def test_edit_requeue_and_cancel_in_a_deck_that_fastapi_has_mounted(request, server, name):
    stores = {
        "memory": MemoryJobStore,
        "postgres": lambda: DbJobStore(request.getfixturevalue("postgres_url"), create_schema=True),
        "redis": lambda: RedisJobStore(request.getfixturevalue("redis_url"), prefix=name[-8:]),
    }
    async with Jobs(stores[server]()) as jobs:

        @jobs.task("mail.send", queue="mail")
        async def send(to: str) -> None: ...

        web = FastAPI()
        web.mount("/deck", Deck(jobs=jobs, authorize=by_header))
        await edit_requeue_and_cancel(Visitor(web, root="/deck/"), jobs, (await send.enqueue("amy")).id)
