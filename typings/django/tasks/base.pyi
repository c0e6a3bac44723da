from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import Any

class TaskResultStatus(StrEnum):
    READY = "READY"
    RUNNING = "RUNNING"
    FAILED = "FAILED"
    SUCCESSFUL = "SUCCESSFUL"

@dataclass(frozen=True, kw_only=True)
class Task:
    func: Callable[..., Any]
    priority: int
    backend: str
    queue_name: str
    run_after: datetime | None
    takes_context: bool
    @property
    def module_path(self) -> str: ...
    def call(self, *args: Any, **kwargs: Any) -> Any: ...
    async def acall(self, *args: Any, **kwargs: Any) -> Any: ...
    def get_result(self, result_id: str) -> TaskResult: ...

class TaskError:
    exception_class_path: str
    @property
    def exception_class(self) -> type[BaseException]: ...
    def __init__(self, *, exception_class_path: str, traceback: str) -> None: ...

class TaskResult:
    task: Task
    id: str
    backend: str
    errors: list[TaskError]
    def refresh(self) -> None: ...
    def __init__(self, *, task: Task, id: str, backend: str, **fields: Any) -> None: ...

class TaskContext:
    def __init__(self, *, task_result: TaskResult) -> None: ...
