"""The search for jobs by their arguments, and a job that is run again."""

import pytest

from acemq import EncryptedCodec, JsonCodec, Keyring, MemoryJobStore
from acemq.jobs import Actor, Dedupe, JobFilter, Jobs, Place
from acemq.ops.jobs import job_search
from acemq.ops.jobs import jobs as ops
from acemq.ops.jobs.job_search import JobQuery, search_jobs
from tests.jobs.schedules.conftest import fleet as fleet
from tests.jobs.schedules.fleet import DAY, HOUR, MINUTE, on
from tests.ops.jobs.paying import Order, pay_task

EVERY_STORE = on("memory", "sqlite", "redis", "postgresql", "mariadb")


async def find(jobs, text, place=Place.ACTIVE, after=None, most=9, **bound):
    return await search_jobs(jobs, place, JobFilter(), JobQuery(argument=text), after, most=most, **bound)


@pytest.mark.parametrize(
    ("text", "ids"),
    [
        ("order.id=4", [4]),
        ("id=42", [42]),
        ("der.id=4", []),
        ("skus=b", [42]),
        ("note=a=b ü", [4]),
        ("B Ü", [4]),
        ("4", [42, 4]),
        ("a=b", [4]),
        ("C:\\tmp", [42]),
    ],
)
async def test_a_search_finds_a_named_value_or_a_text(text, ids):
    async with Jobs(MemoryJobStore()) as jobs:
        pay = pay_task(jobs)
        await jobs.enqueue_many([pay.call(Order(4, []), {}, "a=b ü"), pay.call(Order(42, ["a", "b"]), {}, "C:\\tmp")])
        assert [job.arguments["order"]["id"] for job in (await find(jobs, text)).rows] == ids


async def test_a_search_finds_arguments_that_no_longer_fit_their_task():
    async with Jobs(store := MemoryJobStore()) as old, Jobs(store) as new:

        @old.task("pay")
        async def plain(order_id: int) -> None: ...

        await plain.enqueue(order_id=4)

        @new.task("pay")
        async def pay(invoice: str) -> None: ...

        assert len((await find(new, "order_id=4")).rows) == 1


@EVERY_STORE
async def test_a_search_does_not_tell_a_redacted_value_from_a_wrong_guess(fleet, monkeypatch):
    monkeypatch.setattr(job_search, "PAGE_LIMIT", 1)
    monkeypatch.setattr(job_search, "MAX_CHARACTERS", 100)
    program, _ = fleet.program()
    await program.enqueue_many([pay_task(program).call(Order(1, []), {"pin": "s3cret", "pad": "x" * 200})] * 3)
    for jobs in (program, fleet.jobs):  # with and without the task
        for text in ("s3cret", "wrong", "pin", "pin=s3cret", "card.pin=s3cret", 'card={"pin":"s3cret"}'):
            assert await find(jobs, text) == ([], None, 3)
        assert "s3cret" not in repr(found := await find(jobs, "id=1"))
        assert len(found.rows) == 3


async def test_a_search_in_encrypted_arguments_finds_only_what_is_not_redacted():
    codec = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))
    async with Jobs(store := MemoryJobStore(), codec=codec) as jobs:
        await pay_task(jobs).enqueue(Order(1, []), {"pin": "s3cret"})
        assert [len((await find(jobs, text)).rows) for text in ("id=1", "s3cret")] == [1, 0]
        assert (await find(Jobs(store), "id=1")).rows == []


@EVERY_STORE
@pytest.mark.parametrize("place", [Place.ACTIVE, Place.DEAD])
async def test_a_search_is_bounded_and_goes_on_without_a_gap(fleet, monkeypatch, place):
    monkeypatch.setattr(job_search, "PAGE_LIMIT", 4)
    jobs, _ = fleet.program()
    pay = pay_task(jobs)
    handles = await jobs.enqueue_many([pay.call(Order(n, []), {}, "hit" * (n < 5)) for n in range(13)])
    for handle in handles if place is Place.DEAD else ():
        await handle.cancel(by="amy")
    pages = [await find(jobs, "hit", place, most=2, among=8)]
    while pages[-1].next:
        pages.append(await find(jobs, "hit", place, pages[-1].next, most=2, among=8))
    assert [([job.arguments["order"]["id"] for job in page.rows], page.looked_at) for page in pages] == [
        ([], 8),
        ([4, 3], 2),
        ([2, 1], 2),
        ([0], 1),
    ]


@EVERY_STORE
async def test_a_job_that_is_run_again_keeps_its_options_but_not_its_key(fleet):
    jobs, note = fleet.program()
    first, deleted = await note.enqueue(), await note.enqueue()
    old = await note.options(
        lock="l", tags=["t"], headers={"tenant": "a"}, timeout=MINUTE, expires_in=HOUR, dedupe=Dedupe("k", DAY),
        after=[first, deleted], after_end=True,
    ).enqueue()  # fmt: skip
    for each in (old, deleted):
        await each.cancel(by="amy")
    await jobs.dead.purge([deleted.id], by="amy")
    again = await ops.enqueue(jobs, "note", {}, by=Actor(by="amy"), delay=DAY, like=old.id)
    job = await jobs.get(again.id)
    assert (job.lock, job.tags, job.after, job.dedupe_key) == ("l", ("t",), (), None)
    assert job.headers == (await jobs.get(old.id)).headers
