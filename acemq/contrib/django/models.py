"""Models without tables: they give the admin its entries and permissions. The app lists none of them to other tools."""

from typing import Any

from django.db import models

lazy from acemq.contrib.django.project import Project


class _NoRows(models.Manager):
    """Answers each query without the database, for tools that follow a content type to its model."""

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
        default_permissions = ("view", "retry", "cancel")


class Schedule(StoredModel):
    class Meta(StoredModel.Meta):
        default_permissions = ("view", "add", "change", "run", "delete")
