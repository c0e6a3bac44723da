from typing import Annotated

from acemq import Ack

from shop.app import app
from shop.billing import Billing
from shop.container import from_dishka
from shop.models import Payment


@app.consume("payments", Payment)
@app.once(failures_to="payments.failed")
async def charge(
    payment: Payment, billing: Annotated[Billing, from_dishka(Billing)]
) -> Ack | None:
    if not await billing.charge(payment):
        return Ack.reject("the payment was declined")
    return None
