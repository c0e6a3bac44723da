from collections.abc import Mapping
from typing import Any

from django.tasks.base import Task

class BaseTaskBackend:
    alias: str
    options: Mapping[str, Any]
    def validate_task(self, task: Task) -> None: ...
