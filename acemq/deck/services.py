"""The Decks of several services, each below its own name. So each act has the sources of one."""

from collections.abc import Callable, Sequence
from urllib.parse import quote

from msgspec.structs import replace
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Mount, Route, Router
from starlette.types import ASGIApp

from acemq.deck.responses import redirect
from acemq.deck.visit import Visit
from acemq.ops.base.sources import Sources
from acemq.ops.explain.receivers import Receivers


def side_by_side(services: Sequence[Sources], title: str, deck_of: Callable[[Sources, str], ASGIApp]) -> ASGIApp:
    """Return a site whose root leads to the first service. `deck_of` gets the sources and the title of each."""

    async def to_first(request: Request) -> Response:
        query = f"?{request.url.query}" if request.url.query else ""  # It may have the token.
        return redirect(request, f"{quote(services[0].service or '')}/{query}")

    def mounted(service: Sources) -> Mount:
        others = tuple(each for each in services if each is not service)
        named = ", ".join(filter(None, (service.service, title)))
        return Mount(f"/{service.service}", deck_of(replace(service, other_services=others), named))

    return Router([Route("/", to_first), *map(mounted, services)])


def redirect_to_owner(visit: Visit, queue: str | None) -> Response | None:
    """Lead a page about another service's queue to that service, which has its codec, its class and its audit."""
    sources = visit.sources
    if queue is None or not sources.other_services or visit.request.method == "POST":
        return None
    owners = Receivers(sources.services, ()).owners_of(queue)
    if not owners or sources.service in owners:
        return None
    return redirect(visit.request, visit.way_to(owners[0]) + visit.here())
