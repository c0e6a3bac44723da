from clients import mailer

from acemq.jobs import Jobs

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("mail.receipt.v1")
async def send_receipt(order_id: int, to: str) -> None:
    await mailer.send(to, f"Your receipt for order {order_id}")


async def check_out(order_id: int, email: str) -> None:
    await send_receipt.enqueue(order_id, to=email)
