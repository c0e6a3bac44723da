"""The engines with which acemq connects to a database, including their logins."""

import copy
import logging
import ssl
import sys
from collections.abc import AsyncGenerator, Generator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from functools import partial
from typing import Any, overload

import sqlalchemy as sa
from msgspec.structs import replace
from sqlalchemy import event, exc
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, create_async_engine

from acemq._drivers.attempts import ConnectAttempts
from acemq._drivers.credentials import Source
from acemq._util.aio import in_own_thread, own_lookups
from acemq._util.urls import parse_number
from acemq.core.direct_calls import unwatched
from acemq.core.security import Credentials, CredentialsSource, Tls, check_credentials
from acemq.core.security.exposure import warn_if_exposed
from acemq.core.security.tls import choose_tls, make_tls_context
from acemq.core.transport import NotConnected
from acemq.errors import AcemqError, ConfigurationError, SecurityError

from . import asyncmy_driver
from .address import Address, making_engine
from .driver_connection import is_ended_by_server
from .errors import is_refused_login
from .postgresql_drivers import (
    REFUSED_LOOP,
    connect_asyncpg,
    connect_psycopg,
    has_psycopg,
    is_refused_loop,
    missing_file,
)

log = logging.getLogger("acemq.sql")


class Login:
    """Opens connections to a server with the options of its URL, `tls=` and `credentials=`."""

    def __init__(self, address: Address, tls: Tls | None, credentials: CredentialsSource | None) -> None:
        self._address = address
        self._tls = tls
        if credentials is None or isinstance(credentials, Credentials):
            self._source = None
        else:
            self._source = Source(credentials)
        self._credentials = credentials if isinstance(credentials, Credentials) else None
        self._context: ssl.SSLContext | None = None
        self._is_fresh = self._has_warned = False
        self._attempts = ConnectAttempts(is_refused_login)

    def engine(self, *, keeps_session: bool, **pool: Any) -> AsyncEngine:
        """Return an engine whose users end each of their transactions.

        `keeps_session`: false if a pooler may run the next statement on another session, which has not prepared it.
        """
        url = self._address.url
        given: dict[str, Any] = {"async_creator_fn": self._connect}
        if url.get_driver_name() == "psycopg":
            given["client_encoding"] = "utf8"  # the database may have no encoding
            if not keeps_session:
                given["prepare_threshold"] = None
            elif "prepare_threshold" in url.query:
                given["prepare_threshold"] = parse_number("prepare_threshold", str(url.query["prepare_threshold"]))
        with making_engine(url):
            # A ROLLBACK after a COMMIT would be a wasted round trip.
            engine = create_async_engine(
                url, isolation_level="READ COMMITTED", pool_reset_on_return=None, connect_args=given, **pool
            )
        event.listen(engine.sync_engine, "checkout", _refuse_ended)
        return engine

    async def refresh(self) -> None:
        """Prepare for an attempt of a caller that makes its own pauses between them."""
        self._attempts.reset()
        await self._read_settings()

    async def _read_settings(self) -> None:
        """Read the files for TLS and ask for the credentials. The first login does so, and one after a failure."""
        address = self._address
        tls = self._tls
        if not self._has_warned:
            self._has_warned = True
            hosts = [address.url.host or "localhost"]
            warn_if_exposed(log, hosts, tls or address.tls_of_driver, to_encrypt="?tls_verify=true")
        if option := missing_file(address.url.query, address.url.get_driver_name()):
            if not address.as_libpq:
                raise SecurityError(f"{option} of the URL is not a file; correct it", setting="tls")
            log.warning("the certificate of %s cannot be checked: %s is not a file", address.endpoint, option)
        if tls is not None:
            self._context = await in_own_thread(partial(make_tls_context, tls, address.endpoint), "acemq TLS")
        await self._ask()
        self._is_fresh = True

    async def _ask(self) -> None:
        if self._source is not None:
            self._credentials = await self._source()

    async def _connect(self, **parameters: Any) -> Any:
        return await self._attempts.run(partial(self._open, parameters))

    async def _open(self, parameters: dict[str, Any]) -> Any:
        """Open a connection for a pool. That may be long after the first, when the credentials have expired."""
        try:
            if not self._is_fresh:
                await self._read_settings()
            tried = self._credentials
            try:
                return await self._log_in(dict(parameters))
            except Exception as error:
                self._is_fresh = False
                # Any refusal may mean an old password: a pooler or a proxy refuses a login in words of its own.
                if not isinstance(error, OSError):
                    await self._ask()
                if self._credentials == tried:
                    raise
            return await self._log_in(parameters)
        except NotConnected as error:
            # The function for credentials has failed. A store knows no errors of transports.
            raise ConnectionError(str(error)) from None

    async def _log_in(self, parameters: dict[str, Any]) -> Any:
        if (given := self._credentials) is not None:
            parameters |= {key: value for key, value in (("user", given.user), ("password", given.password)) if value}
        driver = self._address.url.get_driver_name()
        if driver == "psycopg":
            return await connect_psycopg(parameters, self._tls)
        if self._context is not None:
            parameters["ssl"] = self._context
        return await (connect_asyncpg if driver == "asyncpg" else asyncmy_driver.connect)(parameters)


def check_login(address: Address | None, tls: Tls | None, credentials: CredentialsSource | None) -> Tls | None:
    """Return the TLS settings of `tls=` or the URL. Refuses a setting that would be ignored, or would weaken the URL.

    No `address`: the caller gave an engine.
    """
    for option, value in (("tls", tls), ("credentials", credentials)):
        if value is not None:
            if address is None:
                raise SecurityError(
                    f"{option}= cannot be combined with engine=, which connects by itself: give it to the engine",
                    setting=option,
                )
            if address.path:
                raise SecurityError(f"{option}= has no use with sqlite://, which opens a file", setting=option)
    if credentials is not None:
        check_credentials(credentials)
    if address is None or (chosen := choose_tls(address.tls, tls)) is None:
        return None
    query = address.url.query
    mode = address.tls_mode
    others = {key: value for key, value in query.items() if key not in ("sslmode", "ssl_mode")}
    if (
        mode.startswith("disable" if chosen.is_verified else ("disable", "verify"))
        or asyncmy_driver.asks_for_tls(others)
        or others.keys() & {"sslrootcert", "sslcert", "sslkey", "sslcrl", "sslpassword", "sslnegotiation"}
    ):
        other = "its keys tls_…" if tls is None else "tls="
        raise SecurityError(
            f"TLS is set by the driver's keys in the URL and by {other}; leave one of them out", setting="tls"
        )
    if chosen.server_name is not None and address.url.get_driver_name() == "psycopg":
        raise SecurityError(
            "server_name= is impossible with psycopg, which checks the name that it connects to; "
            "write postgresql+asyncpg://",
            setting="server_name",
        )
    return chosen


def for_pooler(address: Address, tls: Tls | None) -> Address:
    """Use psycopg if possible. asyncpg prepares each statement, and a pooler may run it on another session."""
    can_run = has_psycopg() and sys.platform != "win32"  # psycopg refuses the default event loop of Windows.
    if address.may_change_driver and (tls is None or tls.server_name is None) and can_run:
        return replace(address, url=address.url.set(drivername="postgresql+psycopg"))
    return address


def _refuse_ended(connection: Any, record: object, proxy: object) -> None:
    """Let SQLAlchemy reconnect. Servers end connections that are idle for long (`idle_session_timeout`,
    `wait_timeout`)."""
    if is_ended_by_server(connection.driver_connection):
        raise exc.DisconnectionError("the server has ended this connection")


@asynccontextmanager
async def connection_of(engine: AsyncEngine) -> AsyncGenerator[AsyncConnection]:
    """Connect to the engine, and translate errors as `connecting` does."""
    async with AsyncExitStack() as stack:
        with connecting():
            connection = await stack.enter_async_context(engine.connect())
        yield connection
        if engine.dialect.driver == "asyncpg" and not connection.in_transaction():
            # This never yields, so it needs no shield against a cancellation. psycopg would yield to a busy loop.
            stack.pop_all()
            await connection.close()


@contextmanager
def connecting() -> Generator[None]:
    """Around the taking of a connection. A `ValueError` from there must not pass for a value that cannot be stored."""
    try:
        with own_lookups(), unwatched():
            yield
    except exc.InterfaceError as error:
        if is_refused_loop(error):  # It would pass for a lost connection.
            raise ConfigurationError(REFUSED_LOOP) from None
        raise
    except exc.InvalidRequestError as error:
        if str(error) != "This connection is closed":  # The pool says this after two lost connections in a row.
            raise
        raise ConnectionError("the server has ended a new connection") from error
    except (ValueError, OverflowError) as error:
        if isinstance(error, OSError | AcemqError):  # a refused certificate is both
            raise
        # The text of a `UnicodeError` would show a part of the password.
        if isinstance(error, UnicodeError):
            reason = "the driver cannot encode its user or password"
        else:
            reason = str(error)
        raise ConnectionError(f"no connection could be opened: {reason}") from None


# A pool of acemq's own, with the settings of a program's engine


@overload
def with_own_pool(engine: AsyncEngine) -> AsyncEngine: ...
@overload
def with_own_pool(engine: sa.Engine) -> sa.Engine: ...
def with_own_pool(engine: AsyncEngine | sa.Engine) -> AsyncEngine | sa.Engine:
    """Return an engine with the same options and event listeners, and an empty pool. The caller disposes of it."""
    if isinstance(engine, AsyncEngine):
        return AsyncEngine(_copy(engine.sync_engine))
    return _copy(engine)


def _copy(engine: sa.Engine) -> sa.Engine:
    own: Any = copy.copy(engine)
    if "_proxied" in vars(own):  # the result of `execution_options()` has its pool in another engine
        own._proxied = _copy(own._proxied)
    else:
        own.pool = engine.pool.recreate()
    copied: sa.Engine = own
    return copied
