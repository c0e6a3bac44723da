"""In the list of several services, a trouble has one entry, which names the service that can repair it."""

from msgspec.structs import replace

from acemq import App, DbJobStore, DbOutboxStore, HealthPart, OutboxRecord, Topology
from acemq.deck.deck import sources_of
from acemq.jobs import Jobs
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.ops.attention.overview import read_overview
from acemq.ops.base.sources import Sources
from tests.jobs.databases import sync_engine
from tests.support.waiting import LIMIT


async def entries_of(shop, billing):
    both = replace(shop, service="shop", other_services=(replace(billing, service="billing"),))
    return [(each.service, each.what) for each in (await read_overview(both, within=LIMIT)).entries]


async def test_a_shared_job_store_has_each_entry_once(tmp_path):
    shop, billing = (Jobs(DbJobStore(f"sqlite:///{tmp_path}/jobs.db")) for _ in range(2))

    @billing.task("charge", queue="payments")
    async def charge() -> None: ...

    async with shop, billing:
        await charge.enqueue()
        await shop.breakers.open("mail", by="amy")
        found = await entries_of(Sources(jobs=shop), Sources(jobs=billing))
    assert found == [("billing", "unserved"), ("shop", "breaker open")]


async def test_the_same_trouble_in_two_job_stores_has_two_entries():
    async with Jobs(MemoryJobStore()) as shop, Jobs(MemoryJobStore()) as billing:
        for each in (shop, billing):
            await each.breakers.open("mail", by="amy")
        found = await entries_of(Sources(jobs=shop), Sources(jobs=billing))
    assert found == [("shop", "breaker open"), ("billing", "breaker open")]


async def test_a_shared_outbox_has_each_entry_once(tmp_path):
    engine = sync_engine(f"sqlite:///{tmp_path}/shop.db")
    shop, billing = (DbOutboxStore(engine, max_attempts=1) for _ in range(2))
    await shop.create()
    with engine.begin() as connection:
        shop.add_sync(OutboxRecord.of("", "q", 1), connection)
    batch = await shop.claim(1)
    await shop.failed(batch.records[0].id, "there is no queue 'q'", batch.token)
    found = await entries_of(Sources(outbox=shop), Sources(outbox=billing))
    engine.dispose()
    assert found == [("shop", "retired")]


async def test_an_unhealthy_process_is_listed_in_its_own_service(name):
    shop, billing = (App(f"memory://{name[-24:].strip('-')}", name=each) for each in ("shop", "billing"))

    async def handle(cents: int) -> None: ...

    async def check():
        return HealthPart("bank", "degraded", "it is slow")

    for app, queue in ((shop, "orders"), (billing, "payments")):
        app.declare(Topology().queue(queue, dead_letter=True))
        app.consume(queue, int)(handle)
    async with shop.lifespan(), billing.lifespan():
        billing.mq.add_health("bank", check)
        found = await entries_of(*(sources_of(each, None, None, None)() for each in (shop, billing)))
    assert found == [("billing", "unhealthy")]
