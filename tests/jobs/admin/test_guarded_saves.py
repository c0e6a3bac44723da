"""`Jobs.schedules.save` for a form: it keeps a pause, and replaces only what its caller has seen."""

import pytest

from acemq import MemoryJobStore
from acemq.errors import ConfigurationError, StaleRevisionError
from acemq.jobs import Jobs


async def test_a_save_with_a_revision_replaces_only_that_revision():
    async with Jobs(MemoryJobStore()) as jobs:
        call = jobs.task("report")(lambda: None).call()

        async def save(cron, revision):
            return await jobs.schedules.save("daily", cron, call, by="amy", enabled=False, revision=revision)

        with pytest.raises(StaleRevisionError):
            await save("@yearly", 1)
        await save("@daily", 0)
        await save("@hourly", 1)
        with pytest.raises(ConfigurationError, match="exists already"):
            await save("@yearly", 0)
        with pytest.raises(StaleRevisionError):
            await save("@yearly", 1)
        stored = await jobs.schedules.get("daily")
        assert (stored.cron, stored.enabled, stored.revision) == ("@hourly", False, 2)
