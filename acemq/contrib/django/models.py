"""Models without tables: they give the admin its entries, and `migrate` makes their permissions.

They need no migration, as the app has no folder for them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from django.db import models

if TYPE_CHECKING:
    from acemq.contrib.django.project import Project


class _NoRows(models.Manager):
    """Answers each query without the database, for `dumpdata` and other tools that read all models."""

    def get_queryset(self) -> models.QuerySet:
        return super().get_queryset().none()


class StoredModel(models.Model):
    """Stands for one record of a job store in the admin."""

    id = models.CharField(primary_key=True, max_length=255)
    objects = _NoRows()

    project: Project
    record: Any

    class Meta:
        abstract = True
        managed = False
        base_manager_name = "objects"

    def __str__(self) -> str:
        return str(self.pk)


class Job(StoredModel):
    class Meta(StoredModel.Meta):
        default_permissions = ("view",)
        permissions = (("retry_job", "Can retry job"), ("cancel_job", "Can cancel job"))


class Schedule(StoredModel):
    class Meta(StoredModel.Meta):
        permissions = (("run_schedule", "Can run schedule"),)
