import hmac
import os
from datetime import timedelta
from typing import Annotated

from fastapi import FastAPI, Header, HTTPException, Request
from pydantic import BaseModel, ValidationError

from acemq.jobs import Dedupe, Jobs

SECRET = os.environ["WEBHOOK_SECRET"].encode()
jobs, web = Jobs("sqlite:///jobs.db"), FastAPI()


# [receive]
class Payment(BaseModel):
    id: str
    order: str


@jobs.task("payment.book.v1", retry_after_crash=True)
async def book(payment: Payment) -> None: ...


@web.post("/webhooks/payments", status_code=204)
async def receive(
    request: Request, x_signature: Annotated[str, Header()]
) -> None:
    body = await request.body()
    expected = hmac.new(SECRET, body, "sha256").hexdigest()
    if not hmac.compare_digest(x_signature.encode(), expected.encode()):
        raise HTTPException(401)
    try:
        payment = Payment.model_validate_json(body)
    except ValidationError:
        raise HTTPException(422) from None
    once = Dedupe(payment.id, until=timedelta(days=7))
    await book.options(dedupe=once).enqueue(payment)
