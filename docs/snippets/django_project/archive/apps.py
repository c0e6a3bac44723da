import os

from django.apps import AppConfig
from django.db.models.signals import post_migrate

from acemq.contrib.django import remove_schedule, save_schedule


def apply_schedules(**_: object) -> None:
    from archive.tasks import empty_trash

    cron = os.environ.get("EMPTY_TRASH_CRON", "0 1 * * *")
    if cron == "disable":
        remove_schedule("empty-trash")
    else:
        save_schedule("empty-trash", cron, empty_trash)


class ArchiveConfig(AppConfig):
    name = "archive"

    def ready(self) -> None:
        post_migrate.connect(apply_schedules, sender=self)
