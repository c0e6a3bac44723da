from django.db import transaction

from acemq.contrib.django import enqueue, get_jobs
from shop.models import Order

jobs = get_jobs()


@jobs.task("order.ship", retry_after_crash=True)
def ship(number: str) -> None:
    Order.objects.filter(number=number).update(shipped=True)


@transaction.atomic
def place(number: str) -> None:
    Order.objects.create(number=number)
    enqueue(ship, number)
