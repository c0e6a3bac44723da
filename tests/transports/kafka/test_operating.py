"""The commands and the Deck on Kafka."""

import pytest

import acemq
from acemq import Topology
from tests.cli.conftest import run as run
from tests.cli.expecting import expect
from tests.control.ledger import PARTITION, Ledger
from tests.deck.confirming import confirm
from tests.deck.shop import Shop, Visitor
from tests.support.waiting import until

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]

TOPOLOGY = Topology().queue("orders", dead_letter=True).exchange("news", "topic").bind("orders", "news", "order.*")
DESCRIBED = f"--topology {__name__}:TOPOLOGY"


async def test_the_commands_for_queues_and_dead_letters(run, url):
    await expect(
        run,
        (f"topology plan {DESCRIBED}", 1, "missing"),
        (f"doctor {DESCRIBED}", 1, "queue orders.dlq wrong"),
        (f"topology apply {DESCRIBED} --yes", 0, "created"),
        (f"topology plan {DESCRIBED}", 0, ""),
        ("health", 0, "up"),
        (f"doctor {DESCRIBED}", 1, "one replica"),
    )
    async with acemq.connect(url) as mq:
        for number in (1, 2, 3):
            await mq.publish("news", "order.placed", number, message_id=f"o-{number}")
            await (await mq.pull("orders", int)).reject("no such customer")
    await expect(
        run,
        ("queues orders", 0, "orders 0 3 0"),
        ("dlq ls orders", 0, "orders.dlq 3"),
        ("dlq show orders.dlq o-2", 0, "no such customer"),
        (f"overview {DESCRIBED}", 1, "orders.dlq"),
        (f"explain o-2 {DESCRIBED}", 0, "no such customer"),
        (f"erase amy@example.org --dry-run {DESCRIBED}", 0, "keeps its records until its retention ends"),
        ("replay orders.dlq --dry-run", 0, "3"),
        ("replay orders.dlq --where id=o-2 --yes", 0, "1"),
        ("dlq purge orders.dlq --where id=o-3 --yes", 0, "1"),
        ("queues orders", 0, "orders 1 1 0"),
        ("dlq purge orders.dlq --yes", 0, "1"),
        ("queues orders", 0, "orders 1 0 0"),
    )


async def test_the_commands_for_running_processes(run, url, tmp_path):
    async with Ledger(tmp_path, url, control="all").running() as ledger:
        await ledger.halt(1)
        await expect(
            run,
            ("ordered ls", 1, "m-1"),
            (f"ordered resume ledger {PARTITION}", 0, ""),
            (f"ordered skip ledger {PARTITION} --message m-1 --yes", 0, "m-1"),
            ("consumers pause ledger-notes", 0, ""),
            ("consumers ls", 0, "paused"),
            ("consumers resume ledger-notes", 0, ""),
        )
        await until(lambda: ledger.booked == [2, 3])


async def test_the_deck_shows_and_replays_dead_letters(url, tmp_path):
    async with Shop(tmp_path, url).running() as shop:
        await shop.dead_letter(3)
        visitor = Visitor(shop.deck())
        for address in ("", "queues/broker/orders", "dead", "dead/orders.dlq/m-1", "workers", "explain/m-1"):
            page = await visitor.open(address)
            assert (page.status, "no answer" in page.text.lower()) == (200, False), page.text
        assert "books" in (await visitor.open("workers")).text
        shop.is_failing = False
        preview = await visitor.press(await visitor.open("dead/orders.dlq/m-1"), "Replay")
        assert "1 replayed" in (await confirm(visitor, preview, "replay 1")).text
        await shop.until_handled(1)
        assert (shop.handled, await shop.depth()) == (["m-1"], 2)
