"""The ways to receive an order, each declared as the manual does it, and the manual's table of them."""

from pathlib import Path

from acemq import From, Routes, Saga, Topology
from tests.support.payloads import Order

PAGE = Path(__file__).parents[2] / "docs/reference/consumers.md"
JOB_WAYS = ("task", "saga step")


def read_table():
    """Return the text of each cell by its way and its addition."""
    section = PAGE.read_text().partition("## Combinations")[2].partition("\n## ")[0]
    lines = [line.replace("`", "").strip("|") for line in section.splitlines() if line.startswith("|")]
    (_, *additions), _, *rows = [[cell.strip() for cell in line.split("|")] for line in lines]
    return {(way, addition): text for way, *texts in rows for addition, text in zip(additions, texts, strict=True)}


TABLE = read_table()
WAYS = list(dict.fromkeys(way for way, _ in TABLE))


def payload_for(way):
    return list[Order] if way == "batch" else Order


def id_of(payload):
    return "+".join(order.id for order in payload) if isinstance(payload, list) else payload.id


def declare(way, app, jobs, handler, name, **options):
    """Declare the handler. Return what its orders are sent to: the name of a queue, a pattern or a task."""
    match way:
        case "queue" | "batch" | "request":
            app.declare(Topology().queue(name))
            decorator = {"queue": app.consume, "batch": app.consume_batches, "request": app.respond}[way]
            decorator(name, Order, **options)(handler)
            return name
        case "ordered queue":
            ordered = app.ordered(name, Order).partitions(1).keyed_by(id_of)
            ordered.consume(**options)(handler)
            return ordered
        case "pipeline step":
            return app.pipeline(name, Order).step("first", _pass_on).step("last", handler, **options)
        case "stream":
            app.declare(Topology().stream(name))
            stream = app.stream(name, Order)
            stream.read(start=From.first(), **options)(handler)
            return stream
        case "bus":
            bus = app.bus(Routes().command(Order, queue=name), **options)
            bus.handle(Order)(handler)
            return bus
        case "task":
            return jobs.task(name, **options)(handler)
        case "saga step":
            saga = Saga(name, Order).step("only", handler, timeout=options.pop("timeout", None))
            return jobs.saga(saga, **options)
    raise AssertionError(f"the table has a way without a test: {way}")


async def _pass_on(order: Order) -> Order:
    return order
