"""The last release and this version serve one queue through a deploy and a rollback, while both purge its claims."""

import itertools
from contextlib import AsyncExitStack
from datetime import UTC, datetime, timedelta

import pytest

import acemq
from tests.released import THIS_VERSION
from tests.released.purging_worker import worker
from tests.stores.places import place_at, url_for
from tests.support.waiting import until_async

AGE = timedelta(days=3)
PHASES = [["old"], ["old", "new"], ["new"], ["old", "new"], ["old"]]


@pytest.mark.full
@pytest.mark.parametrize("kind", ["postgresql", "mariadb"])
async def test_copies_that_have_waited_for_days_are_not_booked_again(released, request, tmp_path, kind):
    url, numbers = url_for(kind, request, tmp_path), itertools.count()
    async with place_at(kind, url) as place, acemq.connect(f"{url}?create_schema=true") as mq:
        await place.claims()
        await place.execute("CREATE TABLE bookings (id VARCHAR(20), name VARCHAR(20))")
        await mq.declare(acemq.Topology().queue("pay"))

        async def work_off(ids, age=timedelta()):
            for id in ids:
                await mq.send("pay", id, envelope=acemq.Envelope.of("pay", id=id, now=datetime.now(UTC) - age))
            await until_async(is_drained)

        async def is_drained():
            depth = await mq.depth("pay")
            return not (depth.ready or depth.held)

        async def has_no_ended_claims():
            return await place.execute("SELECT 1 FROM acemq_idempotency WHERE expires_at = 1") == []

        latest, of_new = [], []
        for round, names in enumerate(PHASES):
            async with AsyncExitStack() as workers:
                for name in names:
                    folder = released if name == "old" else THIS_VERSION
                    await workers.enter_async_context(worker(folder, url, url, name))
                for _ in range(40):
                    ended = "INSERT INTO acemq_idempotency VALUES (:key, 'CONFIRMED', 1, NULL, 0, 1, 7)"
                    await place.execute(ended, key=f"ended-{next(numbers)}")
                await work_off(latest, AGE)
                await work_off(latest := [f"p-{next(numbers)}" for _ in range(60)])
                await work_off(of_new, AGE * round)
                await until_async(has_no_ended_claims)
            of_new = [id for (id,) in await place.execute("SELECT id FROM bookings WHERE name = 'new'")]
            aging = "UPDATE acemq_idempotency SET expires_at = expires_at - :age WHERE token <> 0"
            await place.execute(aging, age=AGE // timedelta(milliseconds=1))

        booked = await place.execute("SELECT count(*), count(DISTINCT id), count(DISTINCT name) FROM bookings")
        assert booked == [(60 * len(PHASES), 60 * len(PHASES), 2)]
