"""The arguments of a task: bound to its signature, encoded by parameter name, and decoded by its annotations."""

import base64
import inspect
import typing
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property, partial
from typing import Any

import msgspec

from acemq._util.annotations import Annotations
from acemq._util.inspection import members_of, signature_of, without_alias, without_misread_aliases
from acemq.codec import Codecs, Reader
from acemq.codec.changes import CONVERSION_ADVICE, TEXT_ADVICE, find_changes, warn_of_changes
from acemq.codec.foreign_classes import writing_paths
from acemq.codec.formats import CLASS_HINT
from acemq.core.message import callable_name
from acemq.engine.consuming import wrapper_of
from acemq.engine.dependencies import Injection, dependencies_among, is_success
from acemq.errors import (
    ChangedArgumentError,
    ConfigurationError,
    DecodeError,
    EncodeError,
    HandlerTypeError,
    JobRefusedError,
    TaskDefinitionError,
)
from acemq.jobs.tasks.context import JobContext

_ADVICE = {"text": TEXT_ADVICE, "converted": CONVERSION_ADVICE}
_FITTING_CACHE_SIZE = 64
_BASE64 = ";base64"
"""Ends the content type of arguments that are no text."""


class Arguments:
    """Encodes and decodes the arguments of one function."""

    def __init__(self, task: str, function: Callable[..., Any], codecs: Codecs) -> None:
        if codecs.is_async:
            raise ConfigurationError("this codec has to be awaited, which a call of a task cannot do; give another one")
        self._task = task
        self._codecs = codecs
        parameters, marked = _parameters(task, function)
        try:
            self.dependencies = dependencies_of_task(function)
            """Calls the function with its dependencies. `None`: it has none."""
        except HandlerTypeError as error:
            raise TaskDefinitionError(f"task {task!r}: {error}") from None
        self.takes_context = bool(parameters) and _is_context(parameters[0])
        if self.takes_context:
            del parameters[0]
        self._with_dependencies = inspect.Signature(parameters)
        parameters = [each for each in parameters if each.name not in marked]
        for parameter in parameters:
            _check_parameter(task, parameter, codecs)
        self._signature = inspect.Signature(parameters)
        self.names = tuple(parameter.name for parameter in parameters)
        self._annotations = {each.name: each.annotation for each in parameters}
        self._optional = tuple(each.name for each in parameters if each.default is not each.empty)
        self._fitting: set[tuple[object, ...]] = set()
        """Calls that fit the signature, as the number of positional arguments and the names of the others."""
        self._reader = _reader_of(parameters, codecs)

    def bind(self, args: tuple[object, ...], kwargs: Mapping[str, object]) -> dict[str, object]:
        """Return the arguments by name. Raises the `TypeError` that a call of the function would."""
        shape = (len(args), *kwargs)
        if shape not in self._fitting:  # the check takes longer than the encoding
            try:
                self._signature.bind(*args, **kwargs)
            except TypeError as error:
                raise TypeError(f"{self._task}() {error}") from None
            if len(self._fitting) < _FITTING_CACHE_SIZE:
                self._fitting.add(shape)
        bound: dict[str, object] = {}
        for place, name in enumerate(self.names):
            if place < len(args):
                bound[name] = args[place]
            elif name in kwargs:
                bound[name] = kwargs[name]
        return bound

    def bind_direct(self, args: tuple[object, ...], kwargs: Mapping[str, object]) -> dict[str, object]:
        """Bind the arguments of a direct call, which may also give values for dependencies."""
        given = self._with_dependencies.bind_partial(*args, **kwargs).arguments
        self.bind((), {name: value for name, value in given.items() if name in self.names})
        return given

    def with_defaults(self, arguments: Mapping[str, object]) -> dict[str, object]:
        """Return the arguments together with the default values of the others."""
        bound = self._signature.bind(**arguments)
        bound.apply_defaults()
        return bound.arguments

    @writing_paths()
    def encode(self, arguments: Mapping[str, object]) -> tuple[str, str]:
        """Return the encoded arguments and their content type. Refuses or warns of those that would change."""
        try:
            body, content_type = self._codecs.write(dict(arguments))
        except EncodeError:
            for name, value in arguments.items():
                try:
                    self._codecs.write({name: value})
                except EncodeError as error:
                    raise EncodeError(f"argument {name!r} of {self._task!r}: {error}") from error
            raise
        try:
            read = self._reader.read(body, content_type)
        except DecodeError as error:
            rule = f"do not fit task {self._task!r}: {str(error).partition(CLASS_HINT)[0]}; correct that argument"
            raise JobRefusedError("arguments", list(arguments), rule) from error
        for name, value in arguments.items():
            copy = partial(self._copy_of, arguments, name)
            if changes := find_changes(name, value, getattr(read, name), self._task, self._annotations[name], copy):
                if severe := next((change for change in changes if change.kind != "changed"), None):
                    advice = _ADVICE.get(severe.kind, "convert the value, or correct the annotation")
                    rule = f"do not fit task {self._task!r}: {severe.text}; {advice}"
                    raise ChangedArgumentError("arguments", list(arguments), rule)
                warn_of_changes(f"the {type(value).__name__} for task {self._task!r}", changes)
        return to_stored(body, content_type)

    def _copy_of(self, arguments: Mapping[str, object], name: str, value: object) -> object:
        return getattr(self._reader.read(*self._codecs.write({**arguments, name: value})), name)

    def decode(self, payload: str, content_type: str) -> dict[str, object]:
        """Return the arguments by name. Raises `DecodeError` if they do not fit the function."""
        body, content_type = from_stored(payload, content_type)
        read = self._reader.read(body, content_type)
        arguments = msgspec.structs.asdict(read)
        for name in self._optional:
            if arguments[name] is msgspec.UNSET:
                del arguments[name]
        return arguments

    def from_json(self, name: str, text: bytes) -> object:
        """Return one argument as its annotation reads this JSON. Raises `DecodeError` if it does not fit."""
        reader = _reader_of([self._signature.parameters[name]], Codecs.default())
        return getattr(reader.read(msgspec.json.encode({name: msgspec.Raw(text)}), "application/json"), name)

    @writing_paths()
    def rewrite(self, payload: str, content_type: str) -> tuple[str, str]:
        """Encode stored arguments as this build reads them, without removed parameters and default arguments."""
        parameters = self._signature.parameters
        stored = read_untyped(self._codecs, payload, content_type)
        if stored.keys() - parameters.keys():
            known = {name: value for name, value in stored.items() if name in parameters}
            payload, content_type = to_stored(*self._codecs.write(known))
        read = self.decode(payload, content_type)
        given = {name: value for name, value in read.items() if not is_default(value, parameters[name].default)}
        return to_stored(*self._codecs.write(given))

    @cached_property
    def field_names(self) -> list[str]:
        """The names of the parameters, and of the fields of their classes at any depth."""
        kinds = (each.annotation for each in self._signature.parameters.values())
        return sorted((*self.names, *_field_names(kinds, set())))


def is_default(value: object, default: object) -> bool:
    return type(value) is type(default) and (value == default) is True  # Arrays compare by item.


def _field_names(kinds: Iterable[object], seen: set[type]) -> Iterator[str]:
    # It must not follow aliases, because stored calls have a hash of these names.
    for kind in kinds:
        yield from _field_names(typing.get_args(kind), seen)
        if isinstance(origin := typing.get_origin(kind) or kind, type) and origin not in seen:
            seen.add(origin)
            with suppress(Exception):  # An annotation may name what only a type checker imports.
                fields = typing.get_type_hints(origin)
                yield from fields
                yield from _field_names(fields.values(), seen)


def read_untyped(codecs: Codecs, payload: str, content_type: str) -> dict[str, Any]:
    """Return stored arguments as plain data, without checking them against the parameters of their task."""
    reader: Reader[dict[str, Any]] = Reader(codecs, dict[str, Any])
    return reader.read(*from_stored(payload, content_type))


def dependencies_of_task(function: Callable[..., Any]) -> Injection | None:
    """Return what calls a function with its dependencies. `None`: it has none."""
    signature = signature_of(function)
    marked = dependencies_among(function, signature)
    parameters = [each for name, each in signature.parameters.items() if name in marked]
    return Injection(function, parameters, (JobContext,)) if parameters else None


def has_succeeded(_: JobContext, result: object) -> bool:
    return is_success(result)


def _parameters(task: str, function: Callable[..., Any]) -> tuple[list[inspect.Parameter], set[str]]:
    """Return the parameters that no `partial` supplies, with resolved annotations, and the names of dependencies."""
    try:
        signature = None if inspect.isclass(function) else signature_of(function)
    except TypeError, ValueError:
        signature = None
    if signature is None:
        raise TaskDefinitionError(f"task {task!r}: {function!r} must be a function with named parameters")
    try:
        marked = dependencies_among(function, signature)
    except HandlerTypeError as error:
        raise TaskDefinitionError(f"task {task!r}: {error}") from None
    supplied: set[str] = set()
    while isinstance(function, partial):
        supplied.update(function.keywords)
        function = function.func
    own = [each for name, each in signature.parameters.items() if name not in supplied]
    hints = _annotations(task, function, own, marked)
    return [each.replace(annotation=hints.get(each.name, Any)) for each in own], marked


def _annotations(
    task: str, function: Callable[..., Any], parameters: Iterable[inspect.Parameter], marked: set[str]
) -> Mapping[str, Any]:
    has_dependencies = bool(marked) or wrapper_of(function) is not None
    function = inspect.unwrap(function)
    target = function if inspect.isroutine(function) else getattr(function, "__call__", function)  # noqa: B004
    try:
        if has_dependencies:  # Their classes may be imported for type checkers only.
            written = {each.name: each.annotation for each in parameters if each.name not in marked}
            return Annotations(function).hints(written, include_extras=True)
        return typing.get_type_hints(target, include_extras=True)
    except Exception as error:
        raise TaskDefinitionError(
            f"task {task!r}: the annotations of {callable_name(function)!r} cannot be resolved: {error}; import what "
            "they name at run time, outside of `if TYPE_CHECKING`, or define it above the task"
        ) from error


def _is_context(parameter: inspect.Parameter) -> bool:
    return without_alias(parameter.annotation) is JobContext and parameter.kind is not parameter.KEYWORD_ONLY


def _check_parameter(task: str, parameter: inspect.Parameter, codecs: Codecs) -> None:
    if JobContext in (*members_of(parameter.annotation), *typing.get_args(parameter.annotation)):
        raise TaskDefinitionError(
            f"task {task!r}: the JobContext must be the first parameter, before any `*` and not optional"
        )
    if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
        raise TaskDefinitionError(
            f"task {task!r}: parameter {str(parameter.replace(annotation=parameter.empty))!r} has no name that a "
            "stored call could use; give each parameter a name, without '/', '*args' and '**kwargs'"
        )
    try:
        _reader_of([parameter], codecs)
    except HandlerTypeError as error:
        raise TaskDefinitionError(f"task {task!r}, parameter {parameter.name!r}: {error}") from error


def _reader_of(parameters: Iterable[inspect.Parameter], codecs: Codecs) -> Reader[Any]:
    # The default value is that of the function which runs the job, and not stored with the call.
    fields: list[Any] = []
    for each in parameters:
        default = msgspec.NODEFAULT if each.default is each.empty else msgspec.UNSET
        fields.append((each.name, without_misread_aliases(each.annotation), default))
    # Errors show the name of this class.
    into = msgspec.defstruct("the task's arguments", fields, kw_only=True, forbid_unknown_fields=True, module=__name__)
    return Reader(codecs, into)


def to_stored(body: bytes, content_type: str) -> tuple[str, str]:
    """Return the output of a codec as text, and the content type of that text."""
    try:
        if 0 not in body:  # a database cannot store NUL in a text
            return body.decode(), content_type
    except UnicodeDecodeError:
        pass
    return base64.b64encode(body).decode(), content_type + _BASE64


def from_stored(payload: str, content_type: str) -> tuple[bytes, str]:
    if not content_type.endswith(_BASE64):
        return payload.encode(errors="surrogatepass"), content_type
    try:
        return base64.b64decode(payload, validate=True), content_type.removesuffix(_BASE64)
    except ValueError as error:
        raise DecodeError(f"the payload is not base64: {error}") from error
