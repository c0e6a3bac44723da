# [task]
import os
from datetime import timedelta

from shop_services import fetch_price

from acemq import RetryPolicy
from acemq.jobs import JobContext, Jobs

jobs = Jobs(os.environ["ACEMQ_JOBS_URL"])  # Celery(broker=…, backend=…)


@jobs.task(
    "price",
    retry=RetryPolicy.exponential(4, first=1),  # max_retries=3, retry_backoff
    retry_after_crash=True,  # acks_late=True
    keep_result=timedelta(days=1),  # result_expires
)
def price(item: str) -> int:
    return fetch_price(item)


jobs.schedule("tea", "30 7 * * *", price.call("tea"))  # beat_schedule


# [chord]
@jobs.task("total", keep_result=timedelta(days=1))
def total(job: JobContext) -> int:  # def total(prices)
    return sum(job.results[each] for each in job.after)


async def quote(first: str, second: str) -> None:
    # chord([price.s(first), price.s(second)])(total.s())
    body = total.options(after=[0, 1]).call()  # positions in the list
    await jobs.enqueue_many([price.call(first), price.call(second), body])
