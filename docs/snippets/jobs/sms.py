from datetime import timedelta

from clients import phone

from acemq.jobs import Jobs, Rate

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("sms.send.v1", rate=Rate(100, per=timedelta(minutes=1)))
async def send_sms(to: str, text: str) -> None:
    await phone.send(to, text)
