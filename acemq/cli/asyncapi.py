"""`acemq asyncapi`: prints the AsyncAPI document of an `App`."""

import sys
from contextlib import redirect_stdout
from typing import Annotated

import msgspec
import typer

from acemq._util.urls import read_variable
from acemq.cli.exit_codes import StandardError, exit_on_error
from acemq.cli.programs import ImportFailed, load_object
from acemq.core.transport_registry import is_url_of
from acemq.errors import AcemqError
lazy from acemq.app.app import App, program_of
lazy from acemq.app.asyncapi import describe
lazy from acemq.app.declarations import URL_VARIABLE

EPILOG = "Example: acemq asyncapi shop.app:app > asyncapi.json.  Exit codes: 0, 1, 2."


def print_asyncapi(
    program: Annotated[
        str, typer.Argument(metavar="MODULE:NAME", description="Your App or its factory, such as shop.app:app.")
    ],
    title: Annotated[
        str | None, typer.Option(description="Title of the document. Default: the name of the App.")
    ] = None,
    api_version: Annotated[str, typer.Option(description="Version of your messages.")] = "1.0.0",
    url: Annotated[
        str | None,
        typer.Option("--url", metavar="URL", description="Broker that the document names. Default: the App's."),
    ] = None,
) -> None:
    """Print the AsyncAPI 3 document of an App, without connecting. It lists what the App receives and sends.

    It reads your declarations and not your code. So it lists as sent the notices of `failures_to=`, the results that
    your steps pass on in a pipeline, and everything that the `App` declares but does not consume: routes of a bus,
    ordered queues, streams, queues and exchanges. The last two have no payload class there. If your services share
    their `Routes`, the list therefore includes the messages of the other services.
    """
    with exit_on_error(StandardError()), redirect_stdout(sys.stderr):  # a program may print while it is imported
        try:
            declared = program_of(load_object(program, App))
        except ImportFailed as failure:
            raise AcemqError(str(failure)) from failure.error
        url = url or declared.url
        if url is None and is_url_of("kafka", read_variable(URL_VARIABLE) or ""):
            _warn("The channels are those that RabbitMQ would have; for the topics of Kafka, pass --url.")
        document = describe(declared, title=title or declared.name, version=api_version, url=url, warn=_warn)
    # Write bytes, because JSON is UTF-8 whatever the encoding of the output is.
    typer.echo(msgspec.json.format(msgspec.json.encode(document)))


def _warn(text: str) -> None:
    StandardError().error("warning", text)
