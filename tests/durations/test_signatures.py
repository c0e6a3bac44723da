"""Each duration of the public API may be a number of seconds, also in what is added later."""

import ast
import importlib
import inspect
import re
import sys
import typing
from annotationlib import Format, get_annotations
from pathlib import Path

import pytest

import acemq
from acemq import IdempotencyStore
from acemq.jobs.stores import JobStore

MODULES = (
    *("acemq", "acemq.blocking", "acemq.errors", "acemq.jobs", "acemq.testing", "acemq.testing.conformance"),
    *("acemq.contrib.aio_pika", "acemq.contrib.django", "acemq.contrib.fastapi", "acemq.contrib.starlette"),
    "acemq.transports.memory",
)
PORTS = (IdempotencyStore, JobStore)
"""Others implement the ports, and get a `timedelta`. So do our own stores, in these methods."""
RESULTS = {
    *("Capabilities", "HandlerTimeoutError", "JobRecord", "Lag", "OutboxBatch", "OutboxStatus", "Point", "QueueView"),
    *("Receipt", "ReplayResult", "RequestTimeoutError", "ScheduleRecord", "ScheduledCall", "SettlementResult"),
    "WorkerRecord",
}
"""Values and errors that acemq or a port makes."""
DERIVED = {"Retention.cancelled"}
"""Fields that the constructor computes from its options."""
INTERNAL = {
    *("Ack", "Consumer", "ConsumerGroup", "MessageStream", "Ordered", "OutboxRelay", "Replay"),
    *("AnyConsumer.within", "Profile.with_terms", "RetryPolicy.decide", "RetryPolicy.jittered", "Task.with_timeout"),
    *("OutboxOperatorCalls.is_unattended", "MemoryOutboxStore.is_unattended", "Worker.within"),
    *("DbIdempotencyStore.refuse", "DbIdempotencyStore.refuse_on", "DbIdempotencyStore.claim_message"),
    *("DbIdempotencyStore.claim_request", "DbIdempotencyStore.claim_request_sync"),
    *("DbOutboxStore.postpone", "MemoryOutboxStore.postpone"),
    *("DbIdempotencyStore.claim_new_on", "DbIdempotencyStore.renew_apart", "RedisIdempotencyStore.renew_apart"),
}
"""Constructors and methods that only acemq calls."""


def public_things():
    for path in MODULES:
        module = importlib.import_module(path)
        yield from (getattr(module, name) for name in getattr(module, "__all__", ()))
    yield importlib.import_module("acemq.contrib.django.testing").TaskHarness
    for path, module in list(sys.modules.items()):  # not all of those behind `**options` are exported
        if path.startswith("acemq."):
            yield from (each for name, each in vars(module).items() if "Options" in name and typing.is_typeddict(each))


def signatures():
    """Yield the name of each public call, and the annotations of its parameters as text."""
    for thing in {id(each): each for each in public_things()}.values():
        if inspect.isfunction(thing) or typing.is_typeddict(thing):
            yield thing.__name__, texts_of(thing)
        elif isinstance(thing, type) and not thing.__name__.endswith("Conformance"):
            if hasattr(thing, "__struct_fields__"):
                yield thing.__name__, constructor_of(thing)
            for name in dir(thing):
                member = getattr(thing, name, None)
                is_public = name in ("__init__", "__call__") or not name.startswith("_")
                if is_public and is_method(member) and not is_of_a_port(thing, name):
                    yield member.__qualname__.removesuffix(".__init__"), texts_of(member)


def texts_of(annotated):
    return get_annotations(annotated, format=Format.STRING)


def is_method(member):
    return (inspect.isfunction(member) or inspect.ismethod(member)) and member.__module__.startswith("acemq")


def is_of_a_port(owner, name):
    return any(owner.__name__.endswith(port.__name__) and name in vars(port) for port in PORTS)


def constructor_of(struct):
    """The constructor as type checkers see it: the fields, or the `__init__` that is declared for them."""
    fields = {name: hint for base in reversed(struct.__mro__) for name, hint in texts_of(base).items()}
    assert "Duration" not in str(fields), f"readers of {struct.__name__} need a timedelta; see convert_durations"
    if not any("timedelta" in hint for hint in fields.values()) or struct.__name__ in RESULTS:
        return fields
    for node in ast.walk(ast.parse(inspect.getsource(struct))):
        if isinstance(node, ast.FunctionDef) and node.name == "__init__":
            declared = {each.arg: ast.unparse(each.annotation) for each in node.args.args[1:] + node.args.kwonlyargs}
            options = [name for name in struct.__struct_fields__ if f"{struct.__name__}.{name}" not in DERIVED]
            widened = [(name, fields[name].replace("timedelta", "Duration")) for name in options]
            assert list(declared.items()) == widened, f"__init__ of {struct.__name__} differs from its fields"
            return declared
    return fields


def test_each_public_duration_is_annotated_to_take_seconds():
    found = list(signatures())
    narrow = {
        call
        for call, hints in found
        for name, hint in hints.items()
        if name != "return" and re.search(r"timedelta(?! \| float)", str(hint))
    }

    assert sum("Duration" in str(hint) for _, hints in found for hint in hints.values()) > 150
    assert narrow == RESULTS | INTERNAL


CONVERTERS = re.compile(
    r"\b(check_(duration|span|lease|pull|due|expiry|keep_result)|optional_(duration|span))(?=\()",
)
"""They return the `timedelta` for a number. A caller that goes on with its own value fails later."""


CHECKED_AHEAD = {
    "options.py: check_duration(name, value, zero=name == 'delay')",
    "registration.py: optional_span('give_up_after', policy.max_age)",
}
"""These calls only refuse wrong values. Each reader converts an option of a publish, and a policy converts its own."""


def drops_its_result(call, parents):
    """Whether the call is a statement, or is only looked at by a condition."""
    node = call
    while isinstance(parent := parents[node], ast.Attribute | ast.BinOp | ast.BoolOp | ast.Compare | ast.UnaryOp) or (
        isinstance(parent, ast.Call) and parent.func is node
    ):
        node = parent
    return isinstance(parent, ast.Expr) or getattr(parent, "test", None) is node


def dropped_in(source):
    nodes = list(ast.walk(ast.parse(source)))
    parents = {child: node for node in nodes for child in ast.iter_child_nodes(node)}
    calls = (
        node for node in nodes if isinstance(node, ast.Call) and CONVERTERS.match(f"{getattr(node.func, 'id', '')}(")
    )
    return sorted(ast.unparse(call) for call in calls if drops_its_result(call, parents))


@pytest.mark.full
@pytest.mark.ci
def test_no_caller_drops_a_converted_duration():
    sources = {path: path.read_text() for path in Path(acemq.__file__).parent.rglob("*.py")}
    using = {path: text for path, text in sources.items() if CONVERTERS.search(text)}

    assert {f"{path.name}: {call}" for path, text in using.items() for call in dropped_in(text)} == CHECKED_AHEAD


def test_a_dropped_duration_is_found():
    lines = [
        "check_duration('a', a)",
        "if a or check_span('b', b).seconds > 5: ...",
        "if (c := check_span('c', c)) > b: ...",
        "use(check_duration('d', d).total_seconds())",
    ]

    assert dropped_in("\n".join(lines)) == ["check_duration('a', a)", "check_span('b', b)"]
