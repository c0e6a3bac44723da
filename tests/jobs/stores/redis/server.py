"""The job store as its Redis server sees it."""

from acemq import StoreUnavailableError
from tests.support.waiting import until_async

PREFIX = "{acemq:jobs}:"
RIGHTS = "+eval +evalsha +info +ping +time +get +mget +mset +unlink +@sortedset +publish +subscribe"


async def until_up(jobs):
    async def responds():
        try:
            return bool(await jobs.store.now())
        except StoreUnavailableError:
            return False

    await until_async(responds)


def contents(server):
    return {key: server.execute("DUMP", key) for key in server.execute("KEYS", "*")}
