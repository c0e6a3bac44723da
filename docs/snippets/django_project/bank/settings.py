import os

SECRET_KEY = "of an example"
ROOT_URLCONF = "bank.views"
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": "bank.db",
        "OPTIONS": {"transaction_mode": "IMMEDIATE"},
    }
}

# [acemq]
INSTALLED_APPS = ["acemq.contrib.django", "bank"]
ACEMQ_URL = os.environ.get("BROKER_URL", "amqp://localhost")
ACEMQ_APP = "bank.messages.app"
