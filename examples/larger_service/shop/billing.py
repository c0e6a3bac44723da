"""Ordinary classes, which know nothing of acemq."""

from dataclasses import dataclass

from sqlalchemy.ext.asyncio import AsyncSession

from shop.models import Order, Payment
from shop.settings import Settings


@dataclass
class Billing:
    session: AsyncSession
    settings: Settings

    async def charge(self, payment: Payment) -> bool:
        if payment.cents > self.settings.credit_limit:
            return False
        order = await self.session.get_one(
            Order, payment.order, with_for_update=True
        )
        # A payment can be sent again after its notice has cancelled the order.
        if order.state == "cancelled":
            return False
        order.state = "paid"
        return True
