import os
from urllib.parse import urlsplit

database = urlsplit(os.environ["DATABASE_URL"])

DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": database.path[1:],
        "USER": database.username,
        "PASSWORD": database.password or "",
        "HOST": database.hostname,
        "PORT": database.port,
    }
}
INSTALLED_APPS = ["acemq.contrib.django", "shop"]
ROOT_URLCONF = "shop.views"
ALLOWED_HOSTS = ["localhost", "127.0.0.1"]
SECRET_KEY = "of an example"

ACEMQ_URL = os.environ.get("ACEMQ_URL", "amqp://localhost")
