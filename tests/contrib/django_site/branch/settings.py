import os

from bank.settings import *  # noqa: F403
from depot import settings as depot

ALLOWED_HOSTS = ["testserver"]
ROOT_URLCONF = "branch.urls"
DATABASES = {
    **depot.DATABASES,
    "archive": {"ENGINE": "django.db.backends.sqlite3", "NAME": "archive.db"},
}
ACEMQ_APP = os.environ.get("BANK_APP", "bank.messages.app")
