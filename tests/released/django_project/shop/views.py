from django.db import connection, transaction
from django.http import HttpRequest, HttpResponse
from django.urls import path

from acemq.contrib.django import publish_on_commit
from shop.models import Order
from shop.outbox import outbox


@transaction.atomic
def place(request: HttpRequest, number: str) -> HttpResponse:
    Order.objects.create(number=number)
    outbox.bind_sync(connection).send("orders", number)
    publish_on_commit("", "newsletter", number)
    return HttpResponse(number)


urlpatterns = [path("orders/<number>", place)]
