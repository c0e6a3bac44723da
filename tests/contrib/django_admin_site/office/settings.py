import json
import os
from urllib.parse import urlsplit

url = urlsplit(os.environ["OFFICE_URL"])

DEBUG = True
SECRET_KEY = "for tests"
ROOT_URLCONF = "office.urls"
STATIC_URL = "static/"
TIME_ZONE, USE_TZ = "Europe/Paris", True
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
INSTALLED_APPS = [
    "office",
    "acemq.contrib.django",
    *(f"django.contrib.{app}" for app in ("admin", "auth", "contenttypes", "sessions", "messages", "staticfiles")),
]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
PROCESSORS = [
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {"context_processors": PROCESSORS},
    }
]
DATABASES = {
    "default": {
        "ENGINE": f"django.db.backends.{url.scheme.replace('sqlite', 'sqlite3')}",
        "NAME": url.path[1:],
        "USER": url.username or "",
        "PASSWORD": url.password or "",
        "HOST": url.hostname or "",
        "PORT": url.port or "",
        "ATOMIC_REQUESTS": True,
    }
}
BACKEND = "acemq.contrib.django.TaskBackend"
TASKS = {
    "default": {
        "BACKEND": BACKEND,
        "QUEUES": ["default", "mail"],
        "OPTIONS": json.loads(os.environ.get("OFFICE_OPTIONS", "{}")),
    },
    "night": {"BACKEND": BACKEND, "OPTIONS": {"prefix": "night_"}},
}
