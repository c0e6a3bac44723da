"""What programs can use of acemq, as data: `python surface.py` prints it as JSON, under any version.

Names and their members, arguments and whether they are optional, values of enums, commands with their options, metrics
with their units. `losses` compares two of them: what a program could call, pass, read or type must still be there.
"""

import asyncio
import enum
import importlib.util
import inspect
import json
import sys
import typing

from opentelemetry import metrics
from opentelemetry.sdk.metrics import MeterProvider

MODULES = (
    "acemq",
    "acemq.blocking",
    "acemq.contrib.aio_pika",
    "acemq.contrib.django",
    "acemq.contrib.fastapi",
    "acemq.contrib.starlette",
    "acemq.errors",
    "acemq.jobs",
    "acemq.polling",
    "acemq.testing",
    "acemq.testing.conformance",
    "acemq.transport",
    "acemq.transports.memory",
)
MADE_BY_ACEMQ = {
    *("Audit", "Breakers", "ConfiguredTask", "DeadJobs", "JobContext", "JobHandle", "JobReader", "Queues"),
    *("Schedules", "Task", "Worker", "WorkerReader"),
}
"""Their constructors take private objects, so no program calls them."""
BY_POSITION = ("POSITIONAL_ONLY", "POSITIONAL_OR_KEYWORD")


def surface():
    modules = {path: names_of(importlib.import_module(path)) for path in MODULES if exists(path)}
    return {"modules": modules, "commands": commands(), "metrics": asyncio.run(instruments())}


def exists(path):
    """The first release has neither jobs nor `contrib`."""
    package = path.rpartition(".")[0]
    return (not package or exists(package)) and importlib.util.find_spec(path) is not None


def names_of(module):
    # The released module for Django has no `__all__`, and imports helpers that it does not offer.
    origin = module.__name__ if module.__name__ == "acemq.contrib.django" else "acemq"
    names = getattr(module, "__all__", None) or [
        name
        for name, value in vars(module).items()
        if not name.startswith("_")
        and type(value) not in (typing.TypeVar, typing.ParamSpec)  # `isinstance` would load Django's settings
        and getattr(value, "__module__", "").startswith(origin)
    ]
    return {name: described(getattr(module, name)) for name in sorted(names)}


def described(thing):
    if not isinstance(thing, type):
        return {"arguments": arguments(thing)} if callable(thing) else {}
    if issubclass(thing, enum.Enum):
        return {"members": {member.name: {} for member in thing}}
    members = {name for name in dir(thing) if not name.startswith("_")}
    for base in thing.__mro__:
        members |= {name for name in inspect.get_annotations(base) if not name.startswith("_")}
    found = {name: member(thing, name) for name in sorted(members)}
    return {"members": found, "arguments": None if thing.__name__ in MADE_BY_ACEMQ else arguments(thing)}


def member(owner, name):
    value = inspect.getattr_static(owner, name, None)
    plain = value.__func__ if isinstance(value, classmethod | staticmethod) else value
    return {"arguments": arguments(plain)} if inspect.isroutine(plain) else {}


def arguments(thing):
    """Name, kind and whether it may be left out; `None` where that is not known."""
    if hasattr(thing, "__struct_fields__"):  # msgspec's own signature needs every annotation to resolve
        fields, defaults = thing.__struct_fields__, thing.__struct_defaults__
        needed = len(fields) - len(defaults)
        optional = [False] * needed + ["NODEFAULT" not in repr(default) for default in defaults]
        return [[name, "KEYWORD_ONLY", has] for name, has in zip(fields, optional, strict=True)]
    try:
        given = inspect.signature(thing).parameters.values()
    except (TypeError, ValueError, NameError):
        return None
    found = [[each.name, each.kind.name, each.default is not each.empty] for each in given if each.name != "self"]
    return found + [option for each in given if each.kind is each.VAR_KEYWORD for option in options_of(thing, each)]


def options_of(thing, parameter):
    """The keys of the TypedDict that `**options` is."""
    hint = parameter.annotation
    if isinstance(hint, str):
        scope = {**vars(importlib.import_module("acemq")), **vars(typing), **vars(sys.modules[thing.__module__])}
        try:
            hint = eval(hint, scope)
        except NameError:
            return []
    if typing.get_origin(hint) is not typing.Unpack:
        return []
    (options,) = typing.get_args(hint)
    return [[name, "KEYWORD_ONLY", name not in options.__required_keys__] for name in options.__annotations__]


def commands():
    import typer.main

    from acemq.cli.commands import app

    found = {}

    def walk(command, path):
        found[" ".join(path)] = {option: {} for each in command.params for option in (*each.opts, *each.secondary_opts)}
        for name, inner in getattr(command, "commands", {}).items():
            walk(inner, (*path, name))

    walk(typer.main.get_command(app), ("acemq",))
    return found


class Recording(MeterProvider):
    """Writes down each instrument that is made."""

    def __init__(self):
        super().__init__()
        self.made = {}

    def get_meter(self, *scope, **options):
        meter = super().get_meter(*scope, **options)
        for kind in ("counter", "up_down_counter", "histogram", "observable_gauge", "observable_counter"):
            self._watch(meter, f"create_{kind}")
        return meter

    def _watch(self, meter, creates):
        create = getattr(meter, creates)

        def created(name, *args, **options):
            instrument = create(name, *args, **options)
            self.made[name] = {f"{instrument.unit or 'no unit'}, {creates}": {}}
            return instrument

        setattr(meter, creates, created)


async def sleep(): ...


async def instruments():
    import acemq

    provider = Recording()
    metrics.set_meter_provider(provider)
    if exists("acemq.jobs"):
        async with acemq.Jobs(acemq.MemoryJobStore()) as jobs:
            jobs.task("sleep")(sleep)
            async with jobs.work("default"):
                pass
    async with acemq.connect("memory://surface"):
        return dict(sorted(provider.made.items()))


def losses(old, new, where="acemq"):
    """What `old` has and `new` lacks, a line each."""
    found = []
    for name, was in old.items():
        if name == "arguments" and not isinstance(was, dict):  # a member may have this name, too
            found += arguments_lost(where, was, new.get(name))
        elif name not in new:
            found.append(f"{where}: {name} is gone")
        else:
            found += losses(was, new[name], f"{where}: {name}" if name != "members" else where)
    return found


def arguments_lost(where, old, new):
    """Ways of calling that worked and no longer do."""
    if old is None or new is None:
        return []
    found, now = [], {name: (kind, optional) for name, kind, optional in new}
    takes_any = any(kind == "VAR_KEYWORD" for kind, _ in now.values())
    for name, kind, optional in old:
        if kind in ("VAR_KEYWORD", "VAR_POSITIONAL", "POSITIONAL_ONLY"):
            continue
        if name not in now:
            if not takes_any:
                found.append(f"{where}: argument {name} is gone")
        elif kind == "POSITIONAL_OR_KEYWORD" and now[name][0] == "KEYWORD_ONLY":
            found.append(f"{where}: argument {name} is taken by keyword only")
        elif optional and not now[name][1]:
            found.append(f"{where}: argument {name} is required")
    before = {name for name, *_ in old}
    for name, (kind, optional) in now.items():
        if name not in before and not optional and not kind.startswith("VAR"):
            found.append(f"{where}: argument {name} is new and required")
    places = [name for name, kind, _ in old if kind in BY_POSITION]
    if places != [name for name, (kind, _) in now.items() if kind in BY_POSITION][: len(places)]:
        found.append(f"{where}: the arguments by position are others")
    return found


if __name__ == "__main__":
    json.dump(surface(), sys.stdout)
