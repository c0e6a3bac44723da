"""Acts outside the job store leave a line in the log, and a record in the store."""

import asyncio
import logging

import pytest

from acemq.cli.finder import SourceFinder
from acemq.errors import ConfigurationError
from acemq.jobs import Acted, Actor, Jobs
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.jobs.stores.registry import job_store_at
from acemq.ops.base.audit import audit_act
from tests.support.tiers import full_after

AMY = Actor(by="amy", via="cli")
REPLAYED = Acted(affected=40, skipped={"filter": 2, "gone": 1}, sample=tuple(f"m-{each}" for each in range(12)))


@pytest.fixture(autouse=True)
def lines(caplog, monkeypatch):
    for variable in ("ACEMQ_JOBS_URL", "ACEMQ_DATABASE_URL"):
        monkeypatch.delenv(variable, raising=False)
    caplog.set_level(logging.INFO, "acemq.audit")
    return lambda: [(each.levelname, each.message) for each in caplog.records if each.name == "acemq.audit"]


@pytest.fixture(params=full_after(1, ["memory", "sqlite", "redis"]))
def store(request, tmp_path, name):
    if request.param == "redis":
        return job_store_at(request.getfixturevalue("redis_url"), prefix=name[-24:])
    return MemoryJobStore() if request.param == "memory" else job_store_at(f"sqlite:///{tmp_path}/jobs.db")


async def test_an_act_gets_one_line_and_one_record(store, lines):
    async with Jobs(store) as jobs:
        await audit_act(AMY, "replay", "orders.dlq", REPLAYED, detail="into\norders", jobs=jobs)
        await audit_act(AMY, "discard", "outbox", Acted(), jobs=jobs)
        nothing, record = (await jobs.audit.page()).rows
    assert lines()[0] == ("INFO", r"amy (cli): replay orders.dlq: 40 affected, 3 skipped; into\norders")
    assert (record.by, record.via, record.action, record.target) == ("amy", "cli", "replay", "orders.dlq")
    assert (record.affected, record.skipped, record.detail) == (40, 3, "into\norders")
    assert record.sample == REPLAYED.sample[:10]
    assert (nothing.affected, nothing.sample, nothing.detail) == (0, (), None)


async def test_an_act_that_no_store_keeps_is_a_warning(lines):
    await audit_act(AMY, "replay", "orders.dlq", REPLAYED)
    assert [level for level, _ in lines()] == ["WARNING"]


async def test_an_interrupted_caller_still_leaves_its_record(tmp_path):
    async with Jobs(job_store_at(f"sqlite:///{tmp_path}/jobs.db")) as jobs:
        auditing = asyncio.create_task(audit_act(AMY, "replay", "orders.dlq", REPLAYED, jobs=jobs))
        await asyncio.sleep(0)
        auditing.cancel()
        with pytest.raises(asyncio.CancelledError):
            await auditing
        assert len((await jobs.audit.page()).rows) == 1


async def test_a_store_that_fails_is_logged_with_the_act(tmp_path, lines):
    (tmp_path / "empty.db").touch()
    async with SourceFinder(jobs=f"sqlite:///{tmp_path}/empty.db").audit_store() as jobs:
        await audit_act(AMY, "replay", "orders.dlq", REPLAYED, jobs=jobs)
    (level, text), act = lines()
    assert (level, act[0]) == ("ERROR", "WARNING")
    assert "replay orders.dlq is done, but may be missing in the audit" in text


async def test_the_database_of_a_command_keeps_the_audit_if_it_has_the_tables(tmp_path, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_URL", url := f"sqlite:///{tmp_path}/shop.db")
    (tmp_path / "shop.db").touch()
    async with SourceFinder().audit_store() as jobs:
        assert jobs is None
    async with Jobs(job_store_at(url)) as own:
        async with SourceFinder().audit_store() as jobs:
            await audit_act(AMY, "replay", "orders.dlq", REPLAYED, jobs=jobs)
        assert [each.by for each in (await own.audit.page()).rows] == ["amy"]


async def test_a_wrong_setting_prevents_no_act_and_a_wrong_option_does(tmp_path, monkeypatch, lines):
    monkeypatch.setenv("ACEMQ_JOBS_URL", url := f"sqlite:///{tmp_path}/missing.db")
    async with SourceFinder().audit_store() as jobs:
        assert jobs is None
    assert "there is no file" in lines()[0][1]
    with pytest.raises(ConfigurationError, match="there is no file"):
        async with SourceFinder(jobs=url).audit_store():
            pass
