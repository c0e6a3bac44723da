"""Which errors leave the outcome of a saga's step unknown. Real clients call a provider on this machine."""

import asyncio
import socket
import urllib.request
from contextlib import ExitStack, asynccontextmanager, suppress

import aiohttp
import httpx
import pytest
import redis
import requests
from botocore.exceptions import ClientError
from sqlalchemy.exc import DBAPIError
from urllib3.exceptions import ResponseError

from acemq import FatalError, Saga
from tests.support.waiting import LIMIT_SECONDS


class PaymentError(Exception):
    def __init__(self, cause=None, **attributes):
        self.__cause__ = cause
        vars(self).update(attributes)


class UnreadableResponseError(Exception):
    @property
    def response(self):
        raise RuntimeError("no response is set")


async def is_in_doubt(step):
    result = await Saga("order", str).step("charge", step).run("o-1")
    assert result.failed_step == "charge"
    return result.is_in_doubt


def caused(error, cause):
    error.__cause__ = cause
    return error


def within_its_own_group():
    error = PaymentError()
    return caused(error, ExceptionGroup("", [error]))


ERRORS = {
    "a wrapped timeout": (PaymentError(TimeoutError()), True),
    "a group as the cause": (PaymentError(ExceptionGroup("", [KeyError(), PaymentError(BrokenPipeError())])), True),
    "beside a fatal error": (ExceptionGroup("", [FatalError("no"), PaymentError(TimeoutError())]), True),
    "a 500 of an SDK": (PaymentError(http_status=500), True),
    "a second host": (caused(httpx.ConnectTimeout(""), caused(TimeoutError(), httpx.ReadTimeout(""))), True),
    "a 504 of boto3": (ClientError({"ResponseMetadata": {"HTTPStatusCode": 504}}, "Charge"), True),
    "a 400 of boto3": (ClientError({"ResponseMetadata": {"HTTPStatusCode": 400}}, "Charge"), False),
    "a database that is lost": (DBAPIError("COMMIT", None, Exception(), connection_invalidated=True), True),
    "a database that refuses": (DBAPIError("INSERT", None, Exception()), False),
    "a Redis that is lost": (redis.ConnectionError("Connection closed by server."), True),
    "a Redis that is down": (redis.ConnectionError("Error 111 connecting to localhost:6379."), False),
    "retries of requests": (PaymentError(ResponseError(ResponseError.SPECIFIC_ERROR.format(status_code=504))), True),
    "a 499": (PaymentError(status_code=499), False),
    "a status that is no number": (PaymentError(status="declined"), False),
    "a status that is not of HTTP": (PaymentError(status=4001), False),
    "a fatal error": (caused(FatalError("no such charge"), TimeoutError()), False),
    "a reset handshake": (caused(httpx.ConnectError(""), ConnectionResetError()), False),
    "a property that raises": (UnreadableResponseError(), False),
    "a circle": (within_its_own_group(), False),
}


@pytest.mark.parametrize("case", ERRORS)
async def test_an_error_counts_with_its_causes(case):
    error, expected = ERRORS[case]

    async def charge(order):
        raise error

    assert await is_in_doubt(charge) is expected


async def with_httpx(url, seconds):
    async with httpx.AsyncClient(trust_env=False, timeout=seconds) as client:
        (await client.post(url)).raise_for_status()


async def with_aiohttp(url, seconds):
    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(sock_connect=seconds, sock_read=seconds)) as client:
        await client.post(url, raise_for_status=True)


async def with_requests(url, seconds):
    with requests.Session() as session:
        session.trust_env = False
        (await asyncio.to_thread(session.post, url, timeout=seconds)).raise_for_status()


async def with_urllib(url, seconds):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        await asyncio.to_thread(opener.open, url, b"", seconds)
    except urllib.error.HTTPError as error:
        error.close()
        raise


@asynccontextmanager
async def provider(trouble):
    """Yield the port of a provider that is down, has no room for a connection, or takes a request."""

    async def serve(reader, writer):
        with suppress(OSError, EOFError):
            await reader.readuntil(b"\r\n\r\n")
            if trouble.isdigit():
                writer.write(f"HTTP/1.1 {trouble} No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n".encode())
            elif trouble == "silent":
                await reader.read()
        writer.close()

    with ExitStack() as stack:
        listener = stack.enter_context(socket.socket())
        listener.bind(("127.0.0.1", 0))
        if trouble == "full":
            listener.listen(0)
            stack.enter_context(socket.create_connection(listener.getsockname()))
        elif trouble != "down":
            stack.callback((await asyncio.start_server(serve, sock=listener)).close)
        yield listener.getsockname()[1]


@pytest.mark.parametrize("call", [with_httpx, with_aiohttp, with_requests, with_urllib])
@pytest.mark.parametrize(
    ("trouble", "expected"),
    [
        ("dropped", True),
        ("504", True),
        ("402", False),
        ("down", False),
        pytest.param("silent", True, marks=pytest.mark.full),
        pytest.param("full", False, marks=pytest.mark.full),
    ],
)
async def test_a_client_leaves_a_doubt_only_if_the_provider_may_have_charged(call, trouble, expected):
    async def charge(order):
        try:
            await call(f"http://127.0.0.1:{port}/charges", 1 if trouble in ("silent", "full") else LIMIT_SECONDS)
        except Exception as error:
            raise PaymentError from error

    async with provider(trouble) as port:
        # urllib has one error for a timeout of connecting and of sending.
        assert await is_in_doubt(charge) is (expected or (call, trouble) == (with_urllib, "full"))
