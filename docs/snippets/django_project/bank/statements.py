from django.core.mail import send_mail
from django.db.models import Sum

from bank.models import Booking


def add_up(account: str) -> str:
    found = Booking.objects.filter(account=account).aggregate(sum=Sum("cents"))
    return f"{account} has {found['sum']} cents"


def mail(text: str) -> None:
    send_mail("Statement", text, None, ["audit@example.com"])
