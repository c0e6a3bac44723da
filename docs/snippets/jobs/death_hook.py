from clients import mailer, warehouse

from acemq.jobs import Jobs

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("order.escalate.v1", retry_after_crash=True)
async def escalate(job_id: str) -> None:
    if job := await jobs.get(job_id):
        await mailer.send("help@example.org", f"{job.arguments}: {job.reason}")


@jobs.task("order.ship.v1", on_death=escalate)
async def ship(order_id: int) -> None:
    await warehouse.ship(order_id)
