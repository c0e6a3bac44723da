"""Health checks of an `App` in a Starlette application. An endpoint uses the connection as `app.mq`."""

from datetime import timedelta

from starlette.requests import Request
from starlette.responses import JSONResponse
from starlette.routing import Route

from acemq.app import App, program_of
from acemq.errors import ClosedError, ConfigurationError

HEALTH_PATH = "/health/acemq"
ANSWER_LIMIT = timedelta(seconds=3)
"""Time limit of each part of the health check. Orchestrators wait for a few seconds only."""


def health_routes(app: App, path: str = HEALTH_PATH) -> list[Route]:
    """Return the routes of three health checks: `path`, `path/live` and `path/ready`.

    They answer 200 or 503, with the reason as JSON. `path` is the health of the connection: 503 if that is "down". Live
    is 503 if a background task of the `App` has failed, which only a new process can repair. Ready is 503 while the
    `App` starts or stops. Live and ready do not depend on the broker.
    """
    if not path.startswith("/") or path.endswith("/"):
        raise ConfigurationError(f"path={path!r} must begin with a slash and not end with one")

    async def health(request: Request) -> JSONResponse:
        try:
            found = await app.mq.health(timeout=ANSWER_LIMIT)
        except ClosedError as closed:
            return _answer(str(closed))
        return JSONResponse(found.as_dict(), 503 if found.status == "down" else 200)

    async def live(request: Request) -> JSONResponse:
        run = program_of(app).current
        return _answer("" if run is None else run.why_not_live)

    async def ready(request: Request) -> JSONResponse:
        run = program_of(app).current
        return _answer("not started" if run is None else run.why_not_ready)

    return [
        Route(path, health, include_in_schema=False),
        Route(f"{path}/live", live, include_in_schema=False),
        Route(f"{path}/ready", ready, include_in_schema=False),
    ]


def _answer(problem: str) -> JSONResponse:
    return JSONResponse({"status": "down", "detail": problem}, 503) if problem else JSONResponse({"status": "up"})
