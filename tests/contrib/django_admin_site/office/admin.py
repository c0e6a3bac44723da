"""Registers all models, as some projects do. This app comes before acemq."""

from django.apps import apps
from django.contrib import admin

admin.site.register(apps.get_app_config("acemq").get_models())
