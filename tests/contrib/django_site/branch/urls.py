from bank import views
from django.urls import include, path

from acemq.contrib.django import deck_urls
from acemq.deck import Operator

urlpatterns = [*views.urlpatterns, path("deck/", include(deck_urls(authorize=lambda _: Operator("amy", "operate"))))]
