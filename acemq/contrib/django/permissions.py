"""Creates the permissions for the admin after those of all other apps.

In its turn among the apps, acemq would shift the ids that the fixtures of a project give to permissions.
"""

from importlib import import_module
from typing import Any

from django.apps import AppConfig
from django.apps import apps as installed
from django.db import router


def create_permissions_last(app_config: AppConfig, using: str, apps: Any = installed, **options: Any) -> None:
    """Receives `post_migrate`, which Django sends for each app that has models."""
    last = [each for each in installed.get_app_configs() if each.models_module][-1]
    if app_config is not last or not all(map(installed.is_installed, ("django.contrib.admin", "acemq.contrib.django"))):
        return
    try:
        content_types = apps.get_model("contenttypes.ContentType")
        permissions = apps.get_model("auth.Permission")
    except LookupError:  # they are not migrated yet
        return
    if not router.allow_migrate_model(using, permissions):
        return
    # Django's own receiver may come after this one.
    import_module("django.contrib.auth.management").create_permissions(last, using=using, apps=apps, **options)
    for name, model in installed.get_app_config("acemq").models.items():
        kind, _ = content_types.objects.using(using).get_or_create(app_label="acemq", model=name)
        for action in model._meta.default_permissions:
            names = {"codename": f"{action}_{name}", "defaults": {"name": f"Can {action} {name}"}}
            permissions.objects.using(using).get_or_create(content_type=kind, **names)
