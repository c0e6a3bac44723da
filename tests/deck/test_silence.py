"""While a source is silent, no page says that something is absent, done or fine which only that source could tell."""

import inspect
import re

import pytest
from msgspec.structs import replace

from acemq.control import listener
from acemq.deck import Deck
from acemq.deck.routes import ROUTES, route_of
from acemq.errors import ConnectionFailedError, StoreUnavailableError
from tests.deck.shop import Visitor, by_header
from tests.ops.explain.conftest import engine as engine
from tests.ops.explain.order_shop import Order, OrderShop, part_named, tree_of_order

TICK = re.compile(r'<h2 class="verdict"[^>]*>\s*<span class="state done">')
OF_ALL = ("Nothing needs", "no queues yet", "No record of this id", "any more", "no longer", "was purged")
CLAIMS = {
    "broker": ("No dead letters", "is empty", "No message", "not among", "is in its queue", "none failed", "0 process"),
    "processes": ("0 process", "messages ready", "Resume the key"),
    "job store": ("No dead", "No active", "No action", "No worker", "No live", "No circuit", "0 schedule", "0 live"),
    "outbox": ("All is published", "has ended the run", "No retired", "no copy"),
    "claims": ("no claim", "Not yet handled", "has not run", "has ended the run"),
    "held keys": ("messages ready", "no copy"),
}
"""What only each source could tell."""
PAGES_WITHOUT = {
    "broker": ("jobs", "schedules", "outbox", "audit", "queues/jobs", "dead?reason"),
    "processes": ("jobs", "schedules", "outbox", "audit", "queues/jobs", "dead", "queues/broker"),
    "job store": ("outbox", "dead?source", "dead/"),
    "outbox": ("jobs", "schedules", "audit", "queues/jobs", "dead"),
    "claims": ("?", "jobs", "schedules", "outbox", "audit", "queues", "dead"),
    "held keys": ("jobs", "schedules", "outbox", "audit", "queues/jobs", "queues/broker", "dead"),
}
"""The beginnings of the addresses of those pages whose answer does not depend on each source."""


async def refuse(*arguments, **options):
    raise StoreUnavailableError("it is away", transient=False)


async def refuse_connection():
    raise ConnectionFailedError("it is away")


async def ignore(*arguments):
    pass


def silence(source, shop, patch):
    """Return the sources of a Deck for which this one is silent."""
    sources = replace(shop.sources(), answer_wait=0.05 if source in ("processes", "held keys") else None)
    database = sources.program.database
    stores = {"job store": sources.jobs.store, "outbox": sources.outbox, "held keys": database.held}
    if source == "broker":
        return replace(sources, broker=refuse_connection)
    if source in ("processes", "held keys"):  # The table is read only where no process tells of its keys.
        patch.setattr(listener.Listener, "_report", ignore)
    if source == "claims":
        patch.setattr(type(database.inbox), "read_claims", refuse)
    elif source in stores:
        for name in dir(kind := type(stores[source])):
            if not name.startswith("_") and inspect.iscoroutinefunction(getattr(kind, name)):
                patch.setattr(kind, name, refuse)
    return sources


def pages_about(job, held):
    skip = f"acts/skip-message?queue=ledger&partition=0&message={held}"
    return (
        *(
            "?",
            "workers",
            "audit",
            "jobs",
            f"jobs/{job}",
            "schedules",
            "schedules/nightly",
            "outbox",
            "outbox/order-42",
        ),
        *("queues/jobs/default", "queues/broker/orders", "queues/ordered/ledger", "queues/pipeline/review"),
        *("dead", "dead?reason=fatal", "dead?source=review.ship.dlq", "dead/review.ship.dlq/x"),
        *("explain?id=order-42", "explain/order-42", "explain/unknown", skip),
    )


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("has_trouble", [False, True], ids=["calm", "in trouble"])
async def test_no_page_claims_what_a_silent_source_would_have_to_tell(url, engine, has_trouble):
    """In a calm shop, a page would be green by mistake. In trouble, it would deny what is there."""
    async with OrderShop(url, engine).running() as shop:
        shop.has_courier = not has_trouble
        shop.closed_accounts = {"b-2"} if has_trouble else set()
        await shop.send("orders", Order(42, 4711, "b-2"), "order-42")
        tree = [each.replace("ledger: handled", "ledger: held") for each in tree_of_order("dead letter")]
        found = await shop.until("order-42", *(tree if has_trouble else tree_of_order("handled")))
        pages = pages_about(part_named(found, "invoice.send").id, part_named(found, "ledger").id)
        read = {route_of("GET", "/" + each.partition("?")[0])[0] for each in pages}
        assert read >= {each for each in ROUTES if each.method == "GET" and "/acts/" not in each.pattern}

        wrong = []
        for source, claims in CLAIMS.items():
            with pytest.MonkeyPatch.context() as patch:
                amy = Visitor(Deck(silence(source, shop, patch), authorize=by_header))
                for address in (each for each in pages if not each.startswith(PAGES_WITHOUT[source])):
                    page = await amy.open(address)
                    wrong += [(source, address, each) for each in (*OF_ALL, *claims) if each in page.text]
                    wrong += [(source, address, "a tick")] * bool(TICK.search(page.html))
                    assert page.status != 500
        assert wrong == []
