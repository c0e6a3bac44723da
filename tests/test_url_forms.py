"""Each scheme, form and option of a URL is accepted without a server."""

import pytest

import acemq
from acemq.jobs import Jobs
from tests.support.tiers import full_after

URLS = [
    "memory://",
    "memory://name",
    "amqp://guest:guest@host:5672/vhost",
    "amqp://one,two:5673/",
    "amqps://host/%2Fvhost?heartbeat=30",
    "sqlite:///messages.db",
    "sqlite:////absolute/messages.db?durability=process",
    "sqlite:///messages.db?create_schema=false",
    "postgresql://user@host/database?schema=mq&prefix=mq_&create_schema=true",
    "postgresql+asyncpg://user@host:5433/database?listen=false&pool=20",
    "postgresql+psycopg://user@host/database?lease=60&poll=0.5",
    "mariadb://user@host/database?max_message=1048576&keep_dead_letters=604800",
    "mysql+asyncmy://user@host/database",
    "mysql://user@host/database",
    "postgres://user@host/database",
    "redis://host",
    "redis://user:password@host:6380/1?prefix=shop&lease=60&max_message=1048576",
    "rediss://:password@host/0?replicas=1&replica_wait=2&allow_eviction=true",
    "redis+sentinel://one,two:26380/service/1",
    "rediss+sentinel://one/service",
    "redis+cluster://one,two:7001",
    "rediss+cluster://one",
]

JOB_URLS = [
    "sqlite:///jobs.db",
    "postgresql://user@host/database",
    "postgresql+psycopg://user@host/database",
    "mariadb://user@host/database",
    "mysql://user@host/database?allow_public_key_retrieval=true",
    "redis://host/1?prefix=shop&allow_eviction=true",
    "rediss+sentinel://one/service",
    "redis+cluster://one,two:7001",
]


@pytest.mark.parametrize("url", full_after(6, URLS))
def test_each_form_of_a_brokers_url_is_taken(url):
    opening = acemq.connect(url)
    assert "not opened yet" in repr(opening)
    opening.drop()


@pytest.mark.ci
@pytest.mark.parametrize("url", JOB_URLS)
async def test_each_form_of_a_job_stores_url_is_taken(url):
    jobs = Jobs(url)
    assert isinstance(jobs.store, acemq.RedisJobStore if url.startswith("redis") else acemq.DbJobStore)
    await jobs.close()
