import os
from pathlib import Path

DEBUG = True
SECRET_KEY = "only for this example"
ROOT_URLCONF = "shop.views"
TIME_ZONE = "Europe/Paris"

# [tasks]
INSTALLED_APPS = ["acemq.contrib.django", "shop"]
TASKS = {
    "default": {
        "BACKEND": "acemq.contrib.django.TaskBackend",
        "QUEUES": ["default", "mail"],
        "OPTIONS": {"imports": ["shop.invoices", "shop.preorders"]},
    }
}

# [databases]
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": os.environ.get(
            "SHOP_DATABASE", Path(__file__).parents[1] / "shop.db"
        ),
        "OPTIONS": {"transaction_mode": "IMMEDIATE"},
        "CONN_MAX_AGE": 600,
        "CONN_HEALTH_CHECKS": True,
    }
}
