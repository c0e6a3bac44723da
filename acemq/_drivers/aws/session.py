"""Makes aiobotocore clients, and checks the options that say where they connect."""

import re
from contextlib import AbstractAsyncContextManager, suppress
from functools import cache
from io import BytesIO
from typing import Any
from urllib.parse import urlsplit

from aiobotocore.config import AioConfig
from aiobotocore.session import AioSession

from acemq.core.security import Credentials
from acemq.errors import ConfigurationError

CONNECT_SECONDS = 5.0
ANSWER_SECONDS = 10.0

_MAX_PLAIN_BODY_BYTES = 2**20
_REGION = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")


class AwsSession:
    """Clients that share their credentials. Without `credentials`, botocore's usual chain finds them."""

    def __init__(
        self, region: str | None = None, endpoint: str | None = None, credentials: Credentials | None = None
    ) -> None:
        self._region = region
        self._endpoint = endpoint
        self._session: Any = AioSession()
        self._session.register_component("data_loader", _model_loader())
        self._session.register("before-send", _stream_large_body)
        if credentials is not None:
            self._session.set_credentials(credentials.user, credentials.password)

    def client(
        self, service: str, *, connections: int = 50, answer_seconds: float = ANSWER_SECONDS, attempts: int = 1
    ) -> AbstractAsyncContextManager[Any]:
        """Return a client to open with `async with`. `connections=0`: no limit.

        By default botocore repeats no call, because the caller must know whether a failed one may have taken effect.
        """
        config = AioConfig(
            # `max_attempts` would count only the repetitions.
            retries={"total_max_attempts": attempts, "mode": "standard"},
            max_pool_connections=connections,
            connect_timeout=CONNECT_SECONDS,
            read_timeout=answer_seconds,
            parameter_validation=False,  # acemq builds all parameters itself
            user_agent="acemq",  # botocore builds its own anew for each call, in a tenth of the call's time
        )
        client: AbstractAsyncContextManager[Any] = self._session.create_client(
            service, region_name=self._region, endpoint_url=self._endpoint, config=config
        )
        return client


def _stream_large_body(request: Any, **_: object) -> None:
    """aiohttp warns of a larger body in one piece, and the call would fail where warnings are errors."""
    body = request.body.encode() if isinstance(request.body, str) else request.body
    if isinstance(body, bytes) and len(body) > _MAX_PLAIN_BODY_BYTES:
        request.body = BytesIO(body)


@cache
def _model_loader() -> object:
    """One for all sessions: it keeps the service models, and reading those blocks the event loop."""
    return AioSession().get_component("data_loader")


def check_region(region: object) -> str:
    """The error does not show the value, which may be a misplaced secret."""
    if not isinstance(region, str) or not _REGION.fullmatch(region):
        raise ConfigurationError("the region must be a name such as eu-west-1; the address of a server is endpoint=")
    return region


def check_endpoint(endpoint: object) -> str:
    if isinstance(endpoint, str) and endpoint.isprintable() and not {"@", " "} & set(endpoint):
        with suppress(ValueError):
            parts = urlsplit(endpoint)
            if parts.scheme in ("http", "https") and parts.hostname and parts.port != 0:
                return endpoint
    raise ConfigurationError("endpoint= must be a URL without user and password, such as http://localhost:4566")
