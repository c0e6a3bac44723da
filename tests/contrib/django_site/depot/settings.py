import json
import os
from importlib.util import find_spec
from urllib.parse import urlsplit

url = urlsplit(os.environ["DEPOT_URL"])
backend = {"sqlite": "sqlite3", "mariadb": "mysql"}.get(url.scheme, url.scheme)
if backend == "mysql" and find_spec("MySQLdb") is None:  # mysqlclient has to be compiled
    import pymysql

    pymysql.version_info = (2, 2, 8, "final", 0)
    pymysql.install_as_MySQLdb()

SECRET_KEY = "for tests"
DEBUG = "DEPOT_DEBUG" in os.environ
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
INSTALLED_APPS = ["acemq.contrib.django", "depot"]
DATABASES = {
    "default": {
        "ENGINE": f"django.db.backends.{backend}",
        "NAME": url.path[1:],
        "USER": url.username or "",
        "PASSWORD": url.password or "",
        "HOST": url.hostname or "",
        "PORT": url.port or "",
        "CONN_MAX_AGE": None,
        "OPTIONS": {"transaction_mode": "IMMEDIATE"} if backend == "sqlite3" else {},
    }
}
TASKS = {
    "default": {
        "BACKEND": "acemq.contrib.django.TaskBackend",
        "QUEUES": ["default", "mail"],
        "OPTIONS": json.loads(os.environ.get("DEPOT_OPTIONS", "{}")),
    },
    "at_once": {"BACKEND": "django.tasks.backends.immediate.ImmediateBackend"},
}
