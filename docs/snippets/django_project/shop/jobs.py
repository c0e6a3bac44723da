import os

import django

django.setup()

from django.db import connection, transaction  # noqa: E402

from acemq.contrib.django import closing_old_connections  # noqa: E402
from acemq.jobs import Jobs  # noqa: E402
from shop.models import Order  # noqa: E402

jobs = Jobs(os.environ["DATABASE_URL"])


@jobs.task("order.ship", retry_after_crash=True)
@closing_old_connections
def ship(number: str) -> None:
    Order.objects.filter(number=number).update(shipped=True)


@transaction.atomic
def place(number: str) -> None:
    Order.objects.create(number=number)
    ship.enqueue_in_sync(connection.connection, number)
