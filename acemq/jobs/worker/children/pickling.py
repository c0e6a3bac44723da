"""Pickle for values between a worker and its child, extended to task functions, exceptions and the main module."""

import io
import pickle
import sys
from importlib import import_module
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, cast

import msgspec

from acemq.errors import ConfigurationError
from acemq.jobs.tasks.task import Task
from acemq.jobs.worker.children.packed_errors import MAIN_IN_CHILD, PackedError, pack


class MainModule(msgspec.Struct, frozen=True):
    """The script or module with which the worker was started."""

    path: str | None
    package: str | None

    @staticmethod
    def of_this_process() -> MainModule:
        main = sys.modules["__main__"]
        return MainModule(getattr(main, "__file__", None), getattr(main, "__package__", None))

    def load(self) -> None:
        """Import it under another name, so that its `if __name__ == "__main__":` block does not run."""
        if self.path is None or not Path(self.path).is_file():
            raise ConfigurationError("the main program has no file; move the task into a module")
        if b"__main__" not in Path(self.path).read_bytes():
            raise ConfigurationError(
                f'an import of {self.path} would run the program again; start it under `if __name__ == "__main__":`'
            )
        module = ModuleType(MAIN_IN_CHILD)
        module.__file__ = self.path
        module.__package__ = self.package
        sys.modules["__main__"] = sys.modules[MAIN_IN_CHILD] = module
        exec(SourceFileLoader(MAIN_IN_CHILD, self.path).get_code(MAIN_IN_CHILD) or "", vars(module))


_unloaded_main: list[MainModule] = []


def load_when_needed(main: MainModule) -> None:
    """Let a child import the worker's main module once a value comes from it. Most programs never need that."""
    _unloaded_main.append(main)


def dumps(value: object) -> bytes:
    buffer = io.BytesIO()
    _Pickler(buffer, pickle.HIGHEST_PROTOCOL).dump(value)
    return buffer.getvalue()


def loads(data: bytes) -> Any:
    return _Unpickler(io.BytesIO(data)).load()


class _Pickler(pickle.Pickler):
    def reducer_override(self, obj: Any) -> Any:
        if isinstance(obj, BaseException):
            return _unpack, (pack(obj),)
        if isinstance(obj, FunctionType):
            # The decorator has given the name of the function to its task.
            named = getattr(sys.modules.get(obj.__module__), obj.__qualname__, None)
            if isinstance(named, Task) and cast("Task[..., Any]", named).function is obj:
                return _function_of_task, (obj.__module__, obj.__qualname__)
        return NotImplemented


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        return super().find_class(_imported(module), name)


def _imported(module: str) -> str:
    """Return the name of a module in this process."""
    if module not in ("__main__", MAIN_IN_CHILD):
        return module
    if _unloaded_main:
        _unloaded_main.pop().load()
    return "__main__"


def _function_of_task(module: str, name: str) -> object:
    return getattr(import_module(_imported(module)), name).function


def _unpack(packed: PackedError) -> BaseException:
    return packed.unpack(loads)
