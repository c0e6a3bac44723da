"""Workers of the last release run beside those of this version."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest

from acemq import FatalError
from acemq.jobs import DeadReason, Dedupe, JobFilter, Until
from tests.jobs import shop_saga
from tests.jobs.databases import new_database
from tests.released import jobs_program
from tests.released.jobs_program import Shop
from tests.released.limits import WITHIN
from tests.support.tiers import in_ci

OLD, NEW = "the release", "this version"


@pytest.fixture(params=["postgresql", "redis"])
def url(request):
    return new_database(request, request.param)


@pytest.fixture
async def shop(url):
    shop = Shop(url, NEW)
    yield shop
    await shop.jobs.close()


def start(release, url, action):
    command = [sys.executable, "-W", "ignore", "-c", Path(jobs_program.__file__).read_text(), url, action]
    return subprocess.Popen(command, cwd=release, stdin=subprocess.PIPE, stdout=subprocess.PIPE)


async def output_of(program):
    printed, _ = await asyncio.to_thread(program.communicate, timeout=WITHIN.total_seconds())
    assert program.returncode == 0
    return json.loads(printed)


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite", "mariadb", *in_ci("postgresql", "redis")], indirect=True)
async def test_workers_of_both_versions_run_each_job_once(released, url, shop):
    words = [f"word {number}" for number in range(200)]
    first = await shop.echo.enqueue("first")  # so this version creates the store
    with start(released, url, "work") as old:
        assert await first.result(WITHIN) == f"first by {OLD}"
        async with shop.jobs.work("default", concurrency=1):
            handles = await shop.jobs.enqueue_many(shop.echo.call(word) for word in words)
            results = [await handle.result(WITHIN) for handle in handles]
        ran_by_old = await output_of(old)

    assert sorted(ran_by_old + shop.ran) == sorted(["first", *words])
    assert results == [f"{word} by {NEW if word in shop.ran else OLD}" for word in words]
    assert shop.ran


@pytest.mark.full
async def test_a_worker_of_the_release_runs_the_last_debounced_call(released, url, shop):
    debounced = shop.echo.options(dedupe=Dedupe("k", until=Until.STARTED, replace=True))
    await debounced.options(delay=WITHIN * 10).enqueue("first")
    last = await debounced.options(headers={"tenant": "acme"}).enqueue("last")
    with start(released, url, "work") as old:
        assert await last.result(WITHIN) == f"last by {OLD}"
        assert await output_of(old) == ["last"]


@pytest.mark.full
async def test_the_release_works_reads_and_requeues_beside_sagas_and_their_reasons(released, url, shop):
    steps = shop_saga.Shop()
    steps.troubles = {"b": [FatalError("no courier")] * 2, "-a": [ConnectionError("away")]}
    placing, order = shop.jobs.saga(steps.saga("ab", attempts=1), queue="sagas"), shop_saga.Order("o-1")
    unserved = await placing.options(queue="default").enqueue(order)
    async with shop.jobs.work("sagas", concurrency=1):
        unresolved, compensated = await placing.enqueue(order), await placing.enqueue(order)
        assert [(await each.wait(WITHIN)).reason for each in (unresolved, compensated)] == ["unresolved", "compensated"]

    echo = await shop.echo.options(after=[compensated], after_end=True).enqueue("after")
    with start(released, url, "work") as old:
        assert await echo.result(WITHIN) == f"after by {OLD}"
        await output_of(old)
    assert (await unserved.get()).attempt == 0

    assert await output_of(start(released, url, "operate")) == {
        unresolved.id: ["unresolved", "ConnectionError"],
        compensated.id: ["compensated", "FatalError"],
    }
    for reason in DeadReason:
        assert not (await shop.jobs.dead.page(JobFilter(reason=reason))).rows
    steps.calls.clear()
    async with shop.jobs.work("sagas"):
        assert {(await each.wait(WITHIN)).reason for each in (unresolved, compensated)} == {"compensated"}
    assert steps.calls == ["-a"]
