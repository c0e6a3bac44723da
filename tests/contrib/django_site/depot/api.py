"""`django.tasks`, or its backport."""

from importlib import import_module

from django.conf import settings

tasks, errors, signals = (import_module(settings.API + part) for part in ("", ".exceptions", ".signals"))
task = tasks.task
InvalidTask = getattr(errors, "InvalidTask", None) or errors.InvalidTaskError
