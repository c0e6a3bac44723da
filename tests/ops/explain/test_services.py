"""One tree follows an order through two services, and a single service says where the rest is."""

import pytest
from msgspec.structs import replace

from acemq import App, RetryPolicy, UnitOfWork
from acemq.ops.explain import explain
from acemq.ops.explain.parts import all_parts
from tests.ops.explain.order_shop import outline, part_named
from tests.ops.explain.two_services import FATES, TwoServices
from tests.stores.places import engine_for
from tests.support.waiting import LIMIT, NEVER

TWO_HOURS = 7_200_000


def tree_of(fate):
    state = {"declined": "dead letter", "waiting": "waiting"}.get(fate, "handled")
    ledger = "held" if fate == "held" else "handled"
    effects = [f"    ledger: {ledger}", "    billing payment.booked", "      billing.shop: handled"]
    return ["orders: handled", f"  payments: {state}", *(effects if state == "handled" else ())]


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("engine", ["sqlite", "postgresql"], indirect=True)
async def test_each_of_thirty_trees_agrees_with_what_the_handlers_have_recorded(both):
    fates = {f"order-{number}": FATES[number % 5] for number in range(30)}
    ids = list(fates)
    old, lost_in_shop = ids[:10], ids[5:15]
    await both.order({id: fates[id] for id in old})
    for each in (both.shop, both.billing):
        await each.execute(f"UPDATE acemq_idempotency SET recorded_at = recorded_at - {TWO_HOURS}")
        await each.execute(f"UPDATE acemq_outbox SET created_at = created_at - {TWO_HOURS}")
    await both.billing.execute("DELETE FROM acemq_outbox")
    await both.order({id: fates[id] for id in ids[10:]})
    for id in lost_in_shop:
        await both.shop.execute(f"""DELETE FROM acemq_outbox WHERE headers LIKE '%"{id}"%'""")

    for id, fate in fates.items():
        found, recorded = await both.explain(id), await both.recorded(id)
        parts = [each for each in all_parts(found.parts) if each.outcome]
        handled = {each.name for each in parts if each.outcome.state == "handled"}
        assert handled <= recorded, id
        assert recorded.isdisjoint(each.name for each in parts if each.outcome.state != "handled"), id
        for part in parts:
            assert part.service == ("billing" if part.name in ("payments", "ledger") else "shop"), id
        assert (found.heading.level == "stopped") == (fate in ("held", "declined")), id
        is_whole = id not in (*old, *lost_in_shop)
        is_done = is_whole and fate in ("paid", "retried")
        assert (found.is_done, "Handled" in found.heading.text) == (is_done, is_done), id
        if is_whole:
            assert (outline(found.parts), handled, found.unsearched) == (tree_of(fate), recorded, ()), id
        elif handled != recorded or id in lost_in_shop:
            assert any("may be missing" in each for each in found.unsearched), id


async def test_an_order_is_followed_there_and_back_and_a_part_has_its_own_effects(both):
    await both.order({"order-1": "held"})
    found = await both.explain("order-1")
    assert (outline(found.parts), found.unsearched) == (tree_of("held"), ())
    assert [each.service for each in all_parts(found.parts)] == ["shop", "billing", "billing", "billing", "shop"]
    assert '"fate": "held"' in part_named(found, "ledger").body
    assert len(found.events) == len(set(found.events))
    payment = await both.explain(part_named(found, "payments").id)
    assert outline(payment.parts) == [each[2:] for each in tree_of("held")[1:]]


async def test_effects_with_another_correlation_id_are_followed_into_the_other_outbox(both):
    await both.order({"order-1": "paid"}, correlation_id="checkout")
    for id, heading in (("order-1", "Handled"), ("checkout", "No open part was found, but parts may be missing")):
        found = await both.explain(id)
        assert (outline(found.parts), found.heading.text) == (tree_of("paid"), heading)


async def test_a_service_that_keeps_its_records_for_less_time_is_named(both):
    await both.order({"order-1": "paid"})
    await both.billing.execute(f"UPDATE acemq_idempotency SET recorded_at = recorded_at - {TWO_HOURS}")
    await both.billing.execute("DELETE FROM acemq_outbox")
    found = await both.explain("order-1")
    assert outline(found.parts) == tree_of("paid")[:2]
    assert (found.heading.text, found.is_done) == ("No open part was found, but parts may be missing", False)
    assert found.unsearched[0].startswith("The outbox of billing deletes")


async def test_a_service_whose_database_does_not_answer_is_named(both, url, engine, tmp_path):
    await both.order({"order-1": "paid"})
    away = engine_for(f"sqlite+aiosqlite:///{tmp_path}/no/such/folder.db")
    shop, billing = both.sources()
    billing = replace(TwoServices(url, engine, away).sources()[1], broker=billing.broker)
    found = await explain(replace(shop, other_services=(billing,)), "order-1", within=LIMIT)
    await away.dispose()
    assert outline(found.parts) == ["orders: handled", "  payments: published"]
    assert (found.heading.level, found.is_done) == ("unknown", False)
    assert found.unsearched[0].startswith("The outbox of service billing has not answered")
    assert {each.endswith(("(shop)", "(billing)")) for each in found.places() if "halted" in each} == {False}


async def test_an_event_is_not_called_handled_while_another_service_may_get_it(service, url):
    other = App(url, name="mail")

    @other.subscribe("shop", "order.*", int, group="mail", retry=RetryPolicy.fixed(5, NEVER))
    async def mail(number: int) -> None:
        raise ConnectionError

    @service.app.subscribe("shop", "order.*", int, group="stock")
    @service.app.once()
    async def reserve(number: int, unit: UnitOfWork) -> None: ...

    async with service.running(), other.lifespan():
        async with service.sessions.begin() as session:
            await service.outbox.bind(session).publish("shop", "order.placed", 7, message_id="e-1")
        found = await service.until("e-1", "shop order.placed", "  shop.stock: handled")
    assert found.heading.text == "No open part was found, but parts may be missing"
    assert found.unsearched == ("Another service may get the events of shop in shop.mail; add its --app.",)


async def test_alone_each_service_leads_to_the_payment(both):
    await both.order({"order-1": "paid", "order-2": "held"})
    in_shop = await both.shop.explain("order-1")
    payment = part_named(in_shop, "payments")
    assert payment.outcome.note.endswith(f"ask that service for {payment.id}")
    assert in_shop.unsearched == (), "the key that billing holds is not the shop's to search"
    assert "Add its --app" in " ".join(in_shop.gaps)
    for id in ("order-1", payment.id):
        assert outline((await both.billing.explain(id)).parts)[:2] == ["payments: handled", "  ledger: handled"]
    assert "only by its own id" in " ".join((await both.billing.explain("order-3")).gaps)
