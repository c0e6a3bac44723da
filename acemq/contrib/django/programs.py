"""The `Jobs` of each entry in `TASKS`, for the commands of acemq: `--app acemq.contrib.django.programs:default`."""

import django
from django.apps import apps

from acemq.contrib.django.project import project_of
from acemq.jobs import Jobs


def __getattr__(backend: str) -> Jobs:
    if backend.startswith("_"):
        raise AttributeError(backend)
    if not apps.ready:
        django.setup()
    project = project_of(backend)
    project.import_tasks()
    return project.jobs
