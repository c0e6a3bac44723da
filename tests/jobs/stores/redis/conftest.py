"""The fixtures of `tests.jobs`, on Redis."""

from collections import Counter
from datetime import timedelta

import msgspec
import pytest

from acemq import JobFilter, Place
from acemq.jobs.values import FencedId, Heartbeat
from tests.jobs.cluster import BUG, Cluster
from tests.waiting import until_async


class ProgramsOnRedis(Cluster):
    """It observes jobs through the store, where a `Cluster` reads tables."""

    async def records(self, *places):
        found = []
        for place in places:
            pages = [await self.jobs.store.page(place, JobFilter(), None, 200)]
            while pages[-1].next:
                pages.append(await self.jobs.store.page(place, JobFilter(), pages[-1].next, 200))
            found += [job for page in pages for job in page.rows]
        return found

    async def recover(self):
        async def no_job_has_a_worker():
            await self.jobs.store.recover(100)
            return not any(queue.fetched or queue.running for queue in await self.jobs.queues.all())

        await until_async(no_job_has_a_worker, within=90)

    async def skip_waiting_times(self, killed):
        """End only the leases. Retries keep their delay, as an edit would change the revision of the job."""
        store = self.jobs.store
        for job in await self.records(Place.ACTIVE):
            if job.worker and int(job.worker.split(":")[-2]) in killed:
                runs = (FencedId(job.id, job.fence),)
                if job.state == "fetched":  # a heartbeat sets only the lease of a running job
                    await store.release(runs)
                elif workers := await store.workers():
                    worker = msgspec.structs.replace(workers[0], id=job.worker)
                    await store.heartbeat(Heartbeat(worker=worker, jobs=runs, lease=timedelta()))

    async def dead_reasons(self):
        return {job.id: job.reason for job in await self.records(Place.DEAD)}

    async def is_idle(self):
        return not (await self.jobs.read.count(Place.ACTIVE)).value

    async def worked_off(self, within=100):
        await until_async(self.is_idle, within=within)
        ended = await self.records(Place.ARCHIVE, Place.DEAD)
        return Counter((job.outcome or job.reason, job.attempt) for job in ended)


@pytest.fixture
def cluster_url(redis_url):
    return redis_url


@pytest.fixture
async def cluster(cluster_url, tmp_path, caplog):
    async with ProgramsOnRedis(cluster_url, tmp_path) as cluster:
        yield cluster
    assert not [each.exc_info for each in caplog.get_records("call") if BUG in each.getMessage()]


@pytest.fixture
async def bench(opened, redis_url):
    return await opened(redis_url)
