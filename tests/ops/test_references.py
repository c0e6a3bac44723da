"""A reference names one dead letter, also if others have its id."""

import pytest

import acemq
from tests.jobs.databases import new_database
from tests.ops.duplicates import act_on_one_of_several

SERVERS = ("rabbit", "redis", "sqlite", "postgresql", "mariadb")


@pytest.mark.parametrize("broker", ["memory", *(pytest.param(each, marks=pytest.mark.full) for each in SERVERS)])
async def test_an_act_changes_only_the_message_that_it_names(request, broker, name):
    queue = f"q-{name[-24:].strip('-')}"
    url = f"memory://{queue}" if broker == "memory" else new_database(request, broker)
    async with acemq.connect(f"{url}?create_schema=true" if broker in ("postgresql", "mariadb") else url) as mq:
        await act_on_one_of_several(mq, queue)
        for each in (queue, f"{queue}.dlq", f"{queue}.parked"):
            await mq.delete(each)
