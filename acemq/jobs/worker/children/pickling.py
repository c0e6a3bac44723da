"""Pickle for values between a worker and its child, extended to task functions, exceptions and the main module."""

import io
import pickle
import sys
import traceback
from collections.abc import Callable, Generator
from contextlib import suppress
from importlib import import_module
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import FunctionType, ModuleType, TracebackType
from typing import Any, cast

import msgspec

from acemq.engine.telemetry import text_of
from acemq.errors import ConfigurationError
from acemq.jobs.tasks.task import Task

MAIN_IN_CHILD = "__mp_main__"
"""Name of the worker's main module in a child. `multiprocessing` uses the same."""
MAX_CHAIN_LENGTH = 20

type Loads = Callable[[bytes], Any]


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


class _Frame(msgspec.Struct, frozen=True):
    module: str
    file: str
    name: str
    qualname: str
    line: int


class PackedError(msgspec.Struct, frozen=True, kw_only=True):
    """An exception on its way between processes. It keeps class, text, attributes, causes and traceback.

    Each part is pickled alone, so that a socket in one attribute does not cost the others. Empty: it cannot be.

    Pickle alone drops tracebacks and causes, and breaks on a class whose `__init__` has parameters of its own.
    """

    whole: bytes
    classes: list[bytes]
    """The class of the error, followed by its bases."""
    module: str
    qualname: str
    text: str
    args: bytes
    attributes: dict[str, bytes]
    frames: list[_Frame]
    members: list[PackedError]
    """The errors in a group."""
    cause: PackedError | None
    context: PackedError | None

    def unpack(self, loads: Loads) -> BaseException:
        error = self._exact(loads) or self._rebuilt(loads)
        # A frozen dataclass would refuse an assignment.
        for name, value in self.attributes.items():
            with suppress(Exception):
                vars(error)[name] = loads(value)
        for name, linked in (("__cause__", self.cause), ("__context__", self.context)):
            if linked is not None:
                BaseException.__setattr__(error, name, linked.unpack(loads))
        return error.with_traceback(_traceback_of(self.frames))

    def _text(self) -> str:
        return self.text

    def _exact(self, loads: Loads) -> BaseException | None:
        with suppress(Exception):
            error: BaseException = loads(self.whole)
            if type(error) is loads(self.classes[0]) and text_of(error) == self.text:
                return error
        return None

    def _rebuilt(self, loads: Loads) -> BaseException:
        """Make it without `__init__`. A subclass of the same name stands in where class or text would be lost."""
        args: tuple[object, ...] = (self.text,)
        with suppress(Exception):
            args = loads(self.args)
        if self.members:
            args = (args[0], [member.unpack(loads) for member in self.members])
        for place, pickled in enumerate(self.classes):
            with suppress(Exception):
                kind: type[BaseException] = loads(pickled)
                if place == 0 and text_of(error := _without_init(kind, args)) == self.text:
                    return error
                names = {"__module__": self.module, "__qualname__": self.qualname, "__str__": self._text}
                error = _without_init(type(self.qualname.rpartition(".")[2], (kind,), names), args)
                if place > 0:
                    error.add_note(
                        f"{self.qualname} cannot be sent between processes, and arrives as a {kind.__name__}; "
                        "define it at the top level of a module"
                    )
                return error
        raise AssertionError("BaseException is among the classes, and can always be made")


def pack(error: BaseException, outer: tuple[BaseException, ...] = ()) -> PackedError:
    """`outer` are the errors that lead to this one. A chain of causes may be a circle."""
    chain = (*outer, error)

    def linked(other: BaseException | None) -> PackedError | None:
        is_left_out = len(chain) >= MAX_CHAIN_LENGTH or any(other is each for each in chain)
        return None if other is None or is_left_out else pack(other, chain)

    kind = type(error)
    group = cast("BaseExceptionGroup[BaseException]", error) if issubclass(kind, BaseExceptionGroup) else None
    return PackedError(
        whole=_pickled(error) if group is None else b"",
        classes=[_pickled(each) for each in kind.__mro__ if issubclass(each, BaseException)],
        module=kind.__module__,
        qualname=kind.__qualname__,
        text=text_of(error),
        args=_pickled(error.args if group is None else (group.message,)),
        attributes={name: _pickled(value) for name, value in vars(error).items()},
        frames=[
            _Frame(str(frame.f_globals.get("__name__")), code.co_filename, code.co_name, code.co_qualname, line or 0)
            for frame, line in traceback.walk_tb(error.__traceback__)
            for code in (frame.f_code,)
        ],
        members=[] if group is None else [pack(member, chain) for member in group.exceptions],
        cause=linked(error.__cause__),
        context=None if error.__suppress_context__ else linked(error.__context__),
    )


def _pickled(value: object) -> bytes:
    try:
        return pickle.dumps(value, pickle.HIGHEST_PROTOCOL)
    except Exception:
        return b""


def _without_init(kind: type[BaseException], args: tuple[object, ...]) -> BaseException:
    error = kind.__new__(kind, *args)
    BaseException.__setattr__(error, "args", args)
    return error


def _traceback_of(frames: list[_Frame]) -> TracebackType | None:
    """Make a real traceback, as error trackers and the grouping of faults read one."""
    trace = None
    for each in reversed(frames):
        code = _placeholder.__code__.replace(
            co_filename=each.file, co_name=each.name, co_qualname=each.qualname, co_firstlineno=each.line
        )
        module = "__main__" if each.module == MAIN_IN_CHILD else each.module
        # The frame of a generator exists before it runs, and refers to no caller.
        trace = TracebackType(trace, FunctionType(code, {"__name__": module})().gi_frame, -1, each.line)
    return trace


def _placeholder() -> Generator[None]:
    yield
