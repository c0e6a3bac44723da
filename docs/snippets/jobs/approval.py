from datetime import timedelta

from clients import mailer, warehouse

from acemq.jobs import JobContext, Jobs

jobs = Jobs("sqlite:///jobs.db")
DAY = timedelta(days=1)


@jobs.task("order.fulfil.v1", retry_after_crash=True)
async def fulfil(job: JobContext, order_id: int) -> None:
    await job.step("reserve", warehouse.reserve, order_id)
    for day in range(3):
        await job.step(f"ask {day}", mailer.send, "sales", "Please approve")
        try:
            await job.wait_for(
                f"day {day}", str, signal="approval", timeout=DAY
            )
        except TimeoutError:
            continue
        await job.sleep("cool-off", timedelta(hours=1))
        await job.step("ship", warehouse.ship, order_id)
        return
    await job.step("release", warehouse.release, order_id)
