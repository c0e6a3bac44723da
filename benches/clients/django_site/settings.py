"""Each backend has its defaults, except that connections persist, and that Celery stores no results."""

import os
from urllib.parse import urlsplit

import msgspec

from benches.running import Task

_task = msgspec.json.decode(os.environ["BENCH_TASK"], type=Task)
_url = urlsplit(_task.url)

SECRET_KEY = "bench"
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
INSTALLED_APPS = ["benches.clients.django_site"]
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": _url.hostname,
        "PORT": _url.port,
        "USER": _url.username,
        "PASSWORD": _url.password or "",
        "NAME": _url.path.lstrip("/"),
        "CONN_MAX_AGE": None,
    }
}

if _task.backend == "acemq":
    INSTALLED_APPS += ["acemq.contrib.django"]
    TASKS = {"default": {"BACKEND": "acemq.contrib.django.TaskBackend"}}
else:
    CELERY_BROKER_URL = _task.broker
    CELERY_TASK_DEFAULT_QUEUE = DATABASES["default"]["NAME"]  # new for each run
    CELERY_TASK_IGNORE_RESULT = True
    CELERY_DB_REUSE_MAX = 1_000_000  # otherwise Celery closes the connection after each task
