"""A Django project with each way to receive. It runs in its harness, and then on the brokers in memory and SQLite."""

import asyncio

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, models, transaction
from django.test.utils import setup_test_environment, teardown_test_environment

from acemq import App
from tests.combinations.ways import JOB_WAYS, WAYS, declare, id_of, payload_for
from tests.support.payloads import Order
from tests.support.waiting import until_async

settings.configure(
    INSTALLED_APPS=["acemq.contrib.django"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.sqlite3",
            "NAME": "service.db",
            "TEST": {"NAME": "service.db"},
            "OPTIONS": {"timeout": 30},
        }
    },
    TASKS={"default": {"BACKEND": "acemq.contrib.django.TaskBackend"}},
    ACEMQ_APP="__main__.app",
)
django.setup()


class Booking(models.Model):
    order = models.TextField()
    way = models.TextField()

    class Meta:
        app_label = "service"


def handler_for(way, app):
    def book(payload: payload_for(way)) -> None:
        Booking.objects.create(order=id_of(payload), way=way)

    async def book_in_saga(order: Order) -> None:
        await Booking.objects.acreate(order=order.id, way=way)

    return {"task": book, "saga step": book_in_saga}.get(way) or app.once()(book)


def declare_all(app, ways, prefix):
    names = {way: f"{prefix}-{way.replace(' ', '-')}" for way in ways}
    app.outbox()
    return {way: declare(way, app, app.jobs(), handler_for(way, app), names[way]) for way in ways}


def send_to_all(app, targets, id):
    from acemq.contrib.django import enqueue

    with transaction.atomic():
        for way, target in targets.items():
            if way in JOB_WAYS:
                enqueue(target, Order(id))
            else:
                app.outbox().bind_sync(connection).send(target, Order(id))


def check_booked(ways, id):
    booked = sorted(Booking.objects.filter(order=id).values_list("way", flat=True))
    assert booked == sorted(ways), (id, booked)


def run_in_harness():
    from acemq.contrib.django.testing import TaskHarness

    setup_test_environment()
    with TaskHarness() as harness:
        send_to_all(app, targets, "harness")
        harness.run_until_idle()
    teardown_test_environment()
    check_booked(WAYS, "harness")


def run_on(url):
    id = url.partition(":")[0]
    ways = [way for way in WAYS if way != "stream"]
    service = App(url, name="service", database=connection)
    send_to_all(service, declare_all(service, ways, id), id)

    async def is_done():
        return await Booking.objects.filter(order=id).acount() >= len(ways)

    async def run():
        async with service.lifespan():
            await until_async(is_done)

    asyncio.run(run())
    check_booked(ways, id)


app = App(name="service", database=connection)
targets = declare_all(app, WAYS, "harness")
call_command("migrate", verbosity=0)
with connection.schema_editor() as editor:
    editor.create_model(Booking)
run_in_harness()
run_on("memory://")
run_on("sqlite:///broker.db")
