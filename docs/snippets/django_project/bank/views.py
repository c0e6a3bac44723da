from django.db import connection, transaction
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.views.decorators.http import require_POST

from bank.messages import Entry, ledger, outbox, statement
from bank.models import Deposit


# [deposit]
@require_POST
@transaction.atomic
def deposit(request: HttpRequest, account: str, cents: int) -> HttpResponse:
    Deposit.objects.create(account=account, cents=cents)
    outbox.bind_sync(connection).send(ledger, Entry(account, cents))
    return HttpResponse(status=202)


# [rest]
@require_POST
@transaction.atomic
def order_statement(request: HttpRequest, account: str) -> HttpResponse:
    outbox.bind_sync(connection).send(statement, account)
    return HttpResponse(status=202)


urlpatterns = [
    path("deposits/<account>/<int:cents>", deposit),
    path("statements/<account>", order_statement),
]
