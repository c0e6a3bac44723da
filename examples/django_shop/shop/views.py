from django.db import transaction
from django.http import HttpRequest, JsonResponse
from django.urls import path
from django.views.decorators.http import require_POST

from shop.models import Order
from shop.tasks import ship


# [place]
@require_POST
@transaction.atomic
def place(request: HttpRequest, number: str) -> JsonResponse:
    Order.objects.create(number=number)
    return JsonResponse({"shipment": ship.enqueue(number).id})


def shipment(request: HttpRequest, id: str) -> JsonResponse:
    return JsonResponse({"status": ship.get_result(id).status})


# [rest]
urlpatterns = [path("orders/<number>", place), path("shipments/<id>", shipment)]
