from datetime import timedelta

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import BlockingJobs, Failure, JobContext, Jobs, Rate

jobs = Jobs(MemoryJobStore())  # Celery(broker=…, backend=…)
plain = BlockingJobs(jobs)
DAY = timedelta(days=1)


def only_outages(error: Exception) -> Failure | None:
    return None if isinstance(error, ConnectionError) else Failure.FATAL


@jobs.task(
    "price",
    classify=only_outages,  # autoretry_for=(ConnectionError,)
    retry=RetryPolicy.fixed(4, timedelta(seconds=0.1)),  # max_retries=3
    rate=Rate(10, per=timedelta(seconds=1)),  # rate_limit="10/s"
    retry_after_crash=True,  # acks_late=True
    keep_result=DAY,
)
def price(job: JobContext, item: str) -> int:  # bind=True
    if job.attempt == 1 and item == "tea":  # self.request.retries == 0
        raise ConnectionError
    return {"tea": 3, "cake": 4}[item]


@jobs.task("mail", keep_result=DAY)
def mail(text: str) -> str:
    return f"sent {text}"


@jobs.task("total", keep_result=DAY)
def total(job: JobContext) -> str:  # def total(prices)
    prices = [job.results[each] for each in job.after]
    return plain.enqueue(mail, f"total: {sum(prices)}").id  # mail.delay(…)


jobs.schedule("stock", "@every 90m", price.call("tea"))  # beat_schedule

with plain:
    plain.run(lambda jobs: jobs.work("default"))  # usually another process

    # chord([price.s("tea"), price.s("cake")])(total.s())
    header = [price.call("tea"), price.call("cake")]
    *_, body = plain.enqueue_many([*header, total.options(after=[0, 1]).call()])
    mail_id = plain.result(body)  # .get()
    print(plain.result(mail.handle(mail_id)))  # AsyncResult(mail_id).get()
