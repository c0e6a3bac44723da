"""A program's own outbox store: five methods are enough, and an incomplete one is refused with what it lacks."""

import sys
from types import ModuleType, SimpleNamespace
from typing import get_protocol_members
from unittest.mock import create_autospec

import pytest
from typer.testing import CliRunner

from acemq import App, ConfigurationError, DbOutboxStore, MemoryOutboxStore, OutboxBatch, OutboxStore, Topology
from acemq.cli.commands import app as commands
from acemq.deck import Deck
from acemq.stores import OutboxKeeper, OutboxWriter
from acemq.stores.outbox import OutboxTable
from acemq.testing import MessageHarness
from tests.deck.conftest import one_process as one_process
from tests.deck.shop import Visitor, by_header
from tests.stores.relaying import drained, payloads_in, record
from tests.support.waiting import until

pytestmark = pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")

FIVE = get_protocol_members(OutboxStore)
OF_KEEPER = get_protocol_members(OutboxKeeper) - FIVE


class FiveMethods:
    def __init__(self, *records):
        self.pending = {each.id: each for each in records}
        self.leased = set()
        self.errors = []

    async def claim(self, most, /):
        free = [each for each in self.pending.values() if each.id not in self.leased][:most]
        self.leased.update(each.id for each in free)
        return OutboxBatch(free, token=1)

    async def published(self, ids, token, /):
        for id in ids:
            del self.pending[id]
        return len(ids)

    async def failed(self, id, error, token, /):
        self.errors.append(error)
        self.leased.discard(id)
        return True

    async def give_back(self, ids, token, /):
        self.leased.difference_update(ids)
        return len(ids)

    async def pending_count(self):
        return len(self.pending)


class Declared(FiveMethods, OutboxStore):
    pass


class WithEverydayNames(FiveMethods):
    name = "orders"
    max_attempts = 3
    retired = ()

    def _own(self):
        raise AssertionError("acemq has called a method that is not meant for it")

    close = create = check = status = purge = find = cancel = release = listen = advance = discard = _own


OWN_STORES = pytest.mark.parametrize("kind", [FiveMethods, Declared, WithEverydayNames])


@OWN_STORES
async def test_a_relay_publishes_its_records_and_repeats_a_failed_one(mq, kind):
    store = kind(record("a", payload=1), record("b", queue="later", payload=2))
    await mq.declare(Topology().queue("q"))
    async with mq.outbox(store).relay(interval=0.01) as relay:
        await until(lambda: store.errors)
        await mq.declare(Topology().queue("later"))
        await drained(store)
        assert relay.last_error is None
    assert (await payloads_in(mq), await payloads_in(mq, "later")) == ([1], [2])


def app_with(store, handled):
    app = App("memory://")
    app.declare(Topology().queue("q"))
    app.relay(store)

    @app.consume("q", int)
    async def handle(number: int) -> None:
        handled.append(number)

    return app


@OWN_STORES
async def test_an_app_relays_it_and_is_healthy(kind):
    app = app_with(kind(record("a", payload=7)), handled := [])
    async with app.lifespan():
        await until(lambda: handled)
        health = await app.mq.health()
    assert handled == [7]
    assert [part.status for part in health.parts if part.name.startswith("outbox")] == ["up"]


@OWN_STORES
async def test_a_harness_relays_it(kind):
    store = kind(record("a", payload=7))
    async with MessageHarness(app_with(store, handled := []), outbox=store) as harness:
        await harness.run_until_idle()
    assert handled == [7]


@OWN_STORES
@pytest.mark.parametrize(
    ("command", "code", "said"),
    [
        ("overview", 0, "outbox (not read)."),
        ("explain a", 2, "was not read, as it is no OutboxKeeper."),
        ("outbox status", 2, "relays no outbox of a database"),
    ],
)
def test_the_commands_say_that_they_leave_it_out(kind, command, code, said, monkeypatch):
    service = ModuleType("own_outbox_service")
    service.app = app_with(kind(record("a")), [])
    monkeypatch.setitem(sys.modules, service.__name__, service)
    done = CliRunner().invoke(commands, [*command.split(), "--app", "own_outbox_service:app"])
    assert done.exit_code == code, done.output
    assert said in " ".join(done.output.split())


async def test_the_deck_says_that_it_has_not_read_it(one_process):
    async with (app := app_with(FiveMethods(), [])).lifespan():
        amy = Visitor(Deck(app, outbox=MemoryOutboxStore(), authorize=by_header))
        overview, tree, outbox = [(await amy.open(each)).text for each in ("", "explain/a", "outbox")]
    assert ("Nothing found, but not all is known" in overview, "but a part was not searched" in tree) == (True, True)
    assert all("The outbox in FiveMethods was not read" in each for each in (overview, tree))
    assert "only one outbox of the App" in outbox


def part_of_a_keeper(names):
    whole = MemoryOutboxStore()
    return SimpleNamespace(**{name: getattr(whole, name) for name in names})


@pytest.mark.parametrize("lacking", sorted(FIVE | OF_KEEPER))
async def test_a_keeper_without_one_member_is_refused_with_its_name(mq, lacking):
    with pytest.raises(ConfigurationError, match=rf"it lacks {lacking}\. "):
        mq.outbox(part_of_a_keeper((FIVE | OF_KEEPER) - {lacking}))


@pytest.mark.parametrize(
    "give",
    [
        lambda mq, store: mq.outbox(store),
        lambda mq, store: App("memory://").outbox(store, relay=False),
        lambda mq, store: App("memory://").relay(store),
        lambda mq, store: MessageHarness(outbox=store),
        lambda mq, store: Deck(outbox=store, authorize=lambda request: None),
    ],
    ids=["connection", "outbox of an App", "relay of an App", "harness", "Deck"],
)
async def test_a_part_of_a_keeper_is_refused_wherever_it_is_given(mq, give):
    with pytest.raises(
        ConfigurationError, match=r"only a part of .*OutboxKeeper.* remove or rename retire$"
    ) as refusal:
        give(mq, part_of_a_keeper({*FIVE, "retire"}))
    assert f"it lacks {', '.join(sorted(OF_KEEPER - {'retire'}))}. " in str(refusal.value)


async def test_the_empty_bodies_that_a_subclass_inherits_do_not_count(mq):
    class OnlyClaims(OutboxStore):
        claim = FiveMethods.claim

    class Unfinished(FiveMethods, OutboxKeeper):
        pass

    with pytest.raises(ConfigurationError, match=r"it lacks failed, give_back, pending_count, published\. "):
        mq.outbox(OnlyClaims())
    with pytest.raises(ConfigurationError, match=rf"it lacks {', '.join(sorted(OF_KEEPER))}\. "):
        mq.outbox(Unfinished())


async def test_a_writer_whose_add_is_an_empty_body_is_not_written_to(mq):
    class OnlyAsync(FiveMethods, OutboxWriter):
        async def add(self, record, within, /):
            return True

    with pytest.raises(ConfigurationError, match=r"it lacks add_sync\b"):
        mq.outbox(OnlyAsync()).bind_sync(None)


def test_the_store_in_sql_has_all_that_a_table_needs():
    """Otherwise it would lose all of these calls, and no error would say so."""
    store = DbOutboxStore("sqlite:///never-opened.db")
    assert [name for name in get_protocol_members(OutboxTable) if not hasattr(store, name)] == []


async def test_an_add_without_a_result_has_written_its_record(mq):
    class Writing(FiveMethods):
        async def add(self, record, within):
            added.append(record.id)

        add_sync = add

    added = []
    record = await mq.outbox(Writing()).bind(None).send("orders", 1)
    assert (record.is_written, added) == (True, [record.id])


@pytest.mark.parametrize("kind", [DbOutboxStore, MemoryOutboxStore])
async def test_a_mock_of_an_included_store_is_accepted(mq, kind):
    assert mq.outbox(store := create_autospec(kind, instance=True)).store is store
