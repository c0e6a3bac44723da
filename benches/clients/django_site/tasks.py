"""The same function as a task of `django.tasks` or of Celery."""

import os
import time

from django.conf import settings
from django.db import connection

from benches.clients.django_site.models import Order

_runs = os.open(os.environ["BENCH_RUNS"], os.O_WRONLY | os.O_APPEND)

if hasattr(settings, "CELERY_BROKER_URL"):
    from benches.clients.django_site.celery import app

    task = app.task
else:
    from django.tasks import task


@task
def read_order(order_id: int) -> None:
    Order.objects.get(pk=order_id)
    os.write(_runs, f"{time.time()} {os.getpid()} {connection.connection.info.backend_pid}\n".encode())
