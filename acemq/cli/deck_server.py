"""The web server of `acemq deck`."""

import asyncio
import errno
import secrets
import socket
from collections.abc import Sequence

lazy from starlette.types import ASGIApp

from acemq.errors import ConfigurationError, MissingExtraError
lazy from acemq.app import App
lazy from acemq.cli.output import Output
lazy from acemq.deck import Deck, Operator
lazy from acemq.deck.services import side_by_side
lazy from acemq.deck.token_gate import TokenGate
lazy from acemq.jobs import Jobs
lazy from acemq.ops.base.sources import Sources

try:
    import uvicorn
except ModuleNotFoundError as error:
    raise MissingExtraError("The command acemq deck", "deck") from error

lazy from acemq.deck.access import Role

STOP_SECONDS = 25
"""Longest wait for open requests at a stop. A bulk act works for 20 s, and then writes its audit record."""


class DeckServer:
    """It listens from the beginning, so that a port in use is found before a source is opened."""

    def __init__(
        self, host: str, port: int, shared_token: str | None, name: str, role: Role, title: str, output: Output
    ) -> None:
        """Without `shared_token` it makes a token, and prints it in the link."""
        token = shared_token or secrets.token_urlsafe(32)
        self._gate = TokenGate(token, Operator(name, role), asks=shared_token is not None, title=title)
        self._title = title
        self._output = output
        self.listening = _listen(host, port)
        address = f"http://{f'[{host}]' if ':' in host else host}:{self.listening.getsockname()[1]}/"
        self._link = address if shared_token else f"{address}?token={token}"
        way = "The token signs operators in" if shared_token else f"This link signs you in as {name}"
        self._who = f"{way}, with the role {role}. Ctrl-C stops the Deck."

    async def serve(self, source: App | Sources, jobs: Jobs | None = None) -> None:
        """Serve until SIGTERM or Ctrl-C, which then cancels the caller."""
        await self._serve(self._deck_of(source, self._title, jobs))

    async def serve_services(self, services: Sequence[Sources]) -> None:
        """Serve a Deck for each service. Each has the tree of them all."""
        await self._serve(side_by_side(services, self._title, self._deck_of))

    def _deck_of(self, source: App | Sources, title: str, jobs: Jobs | None = None) -> ASGIApp:
        return self._gate.around(Deck(source, jobs=jobs, authorize=self._gate.operator_of, title=title))

    async def _serve(self, site: ASGIApp) -> None:
        config = uvicorn.Config(
            site,
            lifespan="off",
            ws="none",
            log_config=None,
            access_log=False,  # it would have the token of the link
            server_header=False,
            timeout_graceful_shutdown=STOP_SECONDS,
        )
        self._output.line(self._who)
        self._output.unbroken(self._link)
        # uvicorn repeats the signal after its stop. In the caller's task, that would cancel the closing of sources.
        await asyncio.create_task(uvicorn.Server(config).serve([self.listening]))


def _listen(host: str, port: int) -> socket.socket:
    try:
        listening = socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
    except (OSError, TypeError, ValueError) as error:  # the last two for text that cannot be a host name
        if getattr(error, "errno", None) == errno.EADDRINUSE:
            raise ConfigurationError(f"port {port} is in use; name another with --port") from None
        raise ConfigurationError(f"cannot listen on {host!r}, port {port}: {error}; check --host and --port") from None
    listening.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # asyncio sets it only on sockets of its own
    return listening
