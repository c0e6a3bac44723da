from django.http import HttpRequest
from django.urls import include, path

from acemq.contrib.django import deck_urls, get_jobs
from acemq.deck import Operator


def authorize(request: HttpRequest) -> Operator | None:
    user = request.user
    if not user.is_staff:
        return None
    return Operator(user.username, "purge" if user.is_superuser else "operate")


deck = deck_urls(jobs=get_jobs(), authorize=authorize)
urlpatterns = [path("ops/deck/", include(deck))]
