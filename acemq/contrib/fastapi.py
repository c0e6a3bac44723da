"""An `App` in a FastAPI application: its connection as a dependency, and its health checks."""

from collections.abc import Awaitable, Callable

from fastapi import APIRouter

from acemq.app import App
from acemq.contrib.starlette import HEALTH_PATH, health_routes
from acemq.mq import AceMQ


def messaging(app: App) -> Callable[[], Awaitable[AceMQ]]:
    """Return a dependency that gives an endpoint the connection: `mq: Annotated[AceMQ, Depends(messaging(app))]`.

    A request raises `ClosedError`, with the reason, if the `App` does not run.
    """

    async def connection() -> AceMQ:
        return app.mq

    return connection


def health_router(app: App, path: str = HEALTH_PATH) -> APIRouter:
    """Return a router with the health checks of `acemq.contrib.starlette.health_routes`, for `include_router`."""
    return APIRouter(routes=[*health_routes(app, path)])
