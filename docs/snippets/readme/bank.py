from models import (
    Rating,
    Transfer,
    add_to_balance,
    engine,
    report,
    send_mail,
    sessions,
)

# isort: split
# [app]
from dataclasses import dataclass

import acemq

app = acemq.App("amqp://localhost", name="bank", database=engine)
app.declare(acemq.Topology().queue("receipts"))


@dataclass
class Payment:
    account: str
    cents: int


@app.consume("receipts", Payment, concurrency=8)
async def send_receipt(payment: Payment) -> None:
    await send_mail(payment.account, f"You paid {payment.cents} cents.")


# [ordered]
ledger = app.ordered("ledger", Payment).keyed_by(lambda paid: paid.account)


@ledger.consume()
async def book(payment: Payment) -> None:
    await add_to_balance(payment.account, payment.cents)


# [outbox]
outbox = app.outbox()


async def pay(payment: Payment) -> None:
    async with sessions.begin() as session:  # commits both, or neither
        session.add(Transfer(account=payment.account, cents=payment.cents))
        await outbox.bind(session).send(ledger, payment)


# [pipeline]
async def rate(payment: Payment) -> Rating:
    return Rating(payment.account, risky=payment.cents > 1_000_000)


review = app.pipeline("review", Payment).step("rate", rate).step("tell", report)


# [replay]
async def resend_receipts() -> None:
    await app.mq.replay("receipts.dlq").at_rate(50).run()


# [job]
jobs = app.jobs()


@jobs.task("statement.send")
async def send_statement(account: str) -> None:
    await send_mail(account, "Your statement is ready.")


jobs.schedule("monthly", "0 6 1 * *", send_statement.call("ada"))
