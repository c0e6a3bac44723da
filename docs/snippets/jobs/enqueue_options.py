from clients import catalog
from tasks import jobs

from acemq.jobs import Dedupe, Until


# [options]
@jobs.task("product.index.v1")
async def index(product_id: int) -> None:
    await catalog.index(product_id)


async def product_changed(product_id: int) -> None:
    # Debounce: all changes within 30 s of the first one share a job.
    once = Dedupe(str(product_id), until=Until.STARTED)
    await index.options(dedupe=once, delay=30).enqueue(product_id)


async def index_all(product_ids: list[int]) -> None:
    # Stores up to 10,000 jobs, all or none.
    await jobs.enqueue_many(index.call(each) for each in product_ids)
