"""The command `acemq deck`: its options, and the sources that it serves."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Annotated, Literal

import typer
from msgspec.structs import replace

from acemq._util.aio import run_in_chosen_loop, run_to_end
from acemq._util.urls import read_variable
from acemq.cli.command import command
from acemq.cli.finder import operator
from acemq.cli.logs import TEXT_FORMAT, PrintableFormatter
from acemq.cli.options import By
from acemq.cli.overview import check_any_source
from acemq.cli.sources import ServicesAccess
from acemq.errors import ConfigurationError
lazy from acemq.jobs.jobs import Jobs, opened_store
lazy from acemq.ops.base.sources import SOURCE_LIMIT, SourceName, Sources, read_each

if TYPE_CHECKING:
    from acemq.cli.deck_server import DeckServer
    from acemq.cli.output import Output

TOKEN_VARIABLE = "ACEMQ_DECK_TOKEN"
MIN_TOKEN_CHARACTERS = 32
LOCAL_HOSTS = ("127.0.0.1", "::1", "localhost")

commands = typer.Typer()


@command(
    commands,
    "deck",
    example="acemq deck --app shop:app",
    codes="0, 2",
    note=f"With {TOKEN_VARIABLE}, a form asks each operator for that token and a name.",
    without=["timeout", "as_json", "wide"],
)
def serve_deck(
    access: ServicesAccess,
    host: Annotated[
        str, typer.Option(metavar="ADDRESS", description=f"Address to listen on. Another one needs {TOKEN_VARIABLE}.")
    ] = "127.0.0.1",
    port: Annotated[int, typer.Option(description="Port to listen on. 0 takes a free one.", ge=0, le=65_535)] = 8642,
    role: Annotated[Literal["view", "operate", "purge"], typer.Option(description="Role of each operator.")] = "purge",
    by: By = None,
    title: Annotated[
        str, typer.Option(metavar="TEXT", description="Shown on each page, such as 'shop, production'.")
    ] = "",
    demo: Annotated[bool, typer.Option("--demo", description="Show a small airline, and no other source.")] = False,
) -> None:
    """Serve the Deck, a web page for operators. It prints a link, and runs until Ctrl-C."""
    from acemq.cli.deck_server import DeckServer  # This module needs the extra `deck`.

    token = _shared_token(host)
    if token is not None and by is not None:
        raise ConfigurationError(f"with {TOKEN_VARIABLE}, each operator gives a name to sign in; leave out --by")
    _log_acts(is_demo=demo)
    title = title or ("demo airline" if demo else "")
    server = DeckServer(host, port, token, operator(by).by, role, title, access.output)
    with server.listening, suppress(KeyboardInterrupt):
        if demo:
            run_in_chosen_loop(_serve_demo(server, access.output))
        else:
            access.run(lambda sources: _serve_sources(server, sources, access))


def _shared_token(host: str) -> str | None:
    token = read_variable(TOKEN_VARIABLE).strip()
    if not token and host in LOCAL_HOSTS:
        return None
    if len(token) < MIN_TOKEN_CHARACTERS:
        reason = f"{TOKEN_VARIABLE} is too short" if token else f"other machines can reach --host {host!r}"
        raise ConfigurationError(
            f"{reason}; set {TOKEN_VARIABLE} to at least {MIN_TOKEN_CHARACTERS} random characters, "
            "for example from `openssl rand -hex 32`"
        )
    return token


def _log_acts(*, is_demo: bool) -> None:
    """Log as a service does. Without a job store, these lines are the only audit."""
    handler = logging.StreamHandler()
    handler.setFormatter(PrintableFormatter(TEXT_FORMAT))
    logging.basicConfig(level=logging.WARNING, handlers=[handler], force=True)
    if is_demo:  # its troubles belong on the page, and would push the link off the screen
        logging.getLogger("acemq").setLevel(logging.CRITICAL)
        logging.getLogger("acemq.deck").setLevel(logging.WARNING)


async def _serve_demo(server: DeckServer, output: Output) -> None:
    from acemq.deck.demo import Airline

    async with AsyncExitStack() as stack:
        if all(map(find_spec, ("sqlalchemy", "aiosqlite", "greenlet"))):
            airline = Airline(Path(stack.enter_context(TemporaryDirectory(prefix="acemq-deck-"))))
        else:
            airline = Airline()
            output.line('For a held key and an outbox in this demo, install: pip install "acemq[sql]"')
        # A worker that is interrupted in the past day would wait on a clock that stands still.
        await run_to_end(stack.enter_async_context(airline.running()))
        await server.serve(airline.app, airline.jobs)


async def _serve_sources(server: DeckServer, sources: Sources, access: ServicesAccess) -> None:
    services = (replace(each, other_services=()) for each in (sources, *sources.other_services))
    first, *others = await asyncio.gather(*map(_without_absent, services))
    for _, note in (unread for each in (first, *others) for unread in each.unread):
        access.output.line(note)
    await (server.serve_services([first, *others]) if others else server.serve(first))


async def _without_absent(sources: Sources) -> Sources:
    """Open the stores, and leave out one that the database lacks. One that does not answer stays."""
    checks: dict[SourceName, Callable[[], Awaitable[object]]] = {}
    if sources.jobs is not None:
        checks["job store"] = partial(_check_store, sources.jobs)
    if sources.outbox is not None:
        checks["outbox"] = sources.outbox.check
    readings = await read_each(sources, checks, SOURCE_LIMIT)
    absent = {each.status.name for each in readings if each.status.state == "absent"}
    jobs = None if "job store" in absent else sources.jobs
    outbox = None if "outbox" in absent else sources.outbox
    check_any_source(any(each is not None for each in (sources.broker, jobs, outbox)))
    return replace(sources, jobs=jobs, outbox=outbox)


async def _check_store(jobs: Jobs) -> None:
    await (await opened_store(jobs)).check()
