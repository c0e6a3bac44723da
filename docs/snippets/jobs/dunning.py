from datetime import timedelta

import httpx
from clients import mailer

from acemq.jobs import JobContext, Jobs

jobs = Jobs("sqlite:///jobs.db")
provider = httpx.AsyncClient(base_url="https://pay.example")
WEEK = timedelta(days=7)


# [refusal]
async def charge(invoice: str) -> str:
    response = await provider.put(f"/charges/{invoice}")
    if response.status_code == 402:
        return str(response.json()["code"])
    response.raise_for_status()
    return "paid"


@jobs.task("collect.v1", retry_after_crash=True)
async def collect(job: JobContext, customer: str, invoice: str) -> None:
    answer = await job.step("charge", charge, invoice)
    if answer == "expired":
        await job.step("ask", mailer.send, customer, "Your card has expired")
        await job.wait_for("new card", None, timeout=WEEK)
        await job.step("charge again", charge, invoice)
