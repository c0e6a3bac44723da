"""What a release has handled is not handled again, whatever the form of its keys and fingerprints."""

import pytest

import acemq
from tests.jobs.databases import DATABASES
from tests.stored import since
from tests.stored.opening import take_all, written_since
from tests.stored.programs import claims, once
from tests.stored.programs.claims import Change
from tests.stored.programs.messages import SECOND, encrypted
from tests.support.waiting import until

pytestmark = pytest.mark.ci


@pytest.fixture
async def store(url):
    async with claims.claims_at(url) as made:
        yield made


@written_since("first")
async def test_a_queue_skips_what_it_has_handled(store, release):
    """The key was `{id}` in the first release, so its claims count for each queue."""
    assert await claims.through_queue(store, "mails", "mail-1", "mail-2") == ["mail-2"]
    assert await claims.through_queue(store, "letters", "mail-1") == ([] if release == "first" else ["mail-1"])
    assert (await store.claim("running", lease=SECOND)).answer == "in_progress"


@written_since("first")
async def test_a_step_skips_what_it_has_handled(store, release):
    """The key was `{step}:{id}` before 0.2. Later releases have a row under that key too, which must not count."""
    assert await claims.through_step(store, "billing", "bill-1", "bill-3") == ["bill-3"]
    assert await claims.through_step(store, "shipping", "bill-2") == (["bill-2"] if release in since("0.2") else [])


@written_since("0.3", DATABASES)
async def test_a_reader_skips_what_it_has_handled(engine, release):
    """The key was `{stream}:{id}` before 0.4."""
    assert await once.through_reader(engine, "search", "entry-1", "entry-3") == ["entry-3"]
    assert await once.through_reader(engine, "mail", "entry-2") == (["entry-2"] if release in since("0.4") else [])


@written_since("first")
async def test_the_fingerprint_of_a_body_with_an_unset_field_matches(store):
    """A body had no marks of unset fields before 0.3."""
    assert await claims.through_fingerprint(store, "change-1", Change(name="Ada")) == ([], 0)
    assert await claims.through_fingerprint(store, "change-1", Change(name="Bob")) == ([], 1)


@written_since("first")
async def test_the_fingerprint_of_an_encrypted_body_matches(url, store):
    """The first release has hashed the encrypted bytes."""
    async with acemq.connect(url, codec=encrypted()) as mq:
        assert (await mq.depth("secret-copy")).ready == 1
        assert await claims.consume_secrets(mq, store, "secret-copy") == []
        assert (await mq.depth("secret-copy.dlq")).ready == 0


@written_since("first", DATABASES)
async def test_a_refusal_holds_for_a_copy_but_not_for_a_replay(mq, engine, release):
    """Releases before 0.5 have stored no refusals. One of 0.5 has no time, so it also holds for a repeat."""
    if release in since("0.5"):
        await once.send_payments(mq)
        assert await once.pay_all(mq, engine, has_credit=True) == []
        await once.send_payments(mq, at=once.SENT_AT + SECOND)
        assert await once.pay_all(mq, engine, has_credit=False) == ([] if release == "0.5" else ["failed"])
    for source in ("pay.dlq", "pay.parked"):
        await mq.replay(source).run()
    assert await once.pay_all(mq, engine, has_credit=True) == ["failed", "parked", "rejected"]
    await once.send_payments(mq)
    assert await once.pay_all(mq, engine, has_credit=True) == []


@written_since("0.6", DATABASES)
async def test_notices_tell_how_each_message_has_failed(mq, release):
    told = {each.envelope.causation_id: each.failure for each in await take_all(mq, "notices", int)}
    assert {id: (failure.how, failure.is_final) for id, failure in told.items()} == {
        "rejected": ("rejected", True),
        "parked": ("parked", False),
        "failed": ("exhausted", True),
    }
    assert told["failed"].key == (None if release == "0.6" else "ada")


@written_since("0.5", DATABASES)
async def test_a_held_key_goes_on_in_its_order(url, engine):
    app, accounts = once.accounts_on(url, engine, calls := [], is_mended=True)
    async with app.lifespan():
        await accounts.send("ada 3")
        await until(lambda: "ada 3" in calls)
    assert calls == ["ada 1", "ada 2", "ada 3"]


@written_since("0.2", DATABASES)
async def test_an_offset_and_a_schema_are_found(engine):
    assert await acemq.DbOffsetStore(engine, "search").load("audit") == 41
    assert (await acemq.DbSchemaRegistry(engine).latest("orders")).definition == claims.SCHEMA
