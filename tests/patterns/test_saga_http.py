"""How a saga ends for each answer of a provider, with each HTTP client. The provider runs on this machine."""

import asyncio
import socket
import ssl
from contextlib import asynccontextmanager, suppress
from functools import partial
from types import SimpleNamespace

import aiohttp
import httpx
import httpx2
import pytest
import requests
import trustme
import urllib3

from acemq import MemoryJobStore, ResponderError, RetryPolicy, Saga, Topology, connect
from acemq.jobs import Jobs
from tests.support.waiting import LIMIT_SECONDS


def answer(status, *headers, body=""):
    head = (f"HTTP/1.1 {status} Status", *headers, f"Content-Length: {len(body)}", "Connection: close")
    return "\r\n".join((*head, "", body)).encode()


ANSWERS = {
    "/page": answer(200, "Content-Type: text/html", body="<p>Thank you"),
    "/broken-compression": answer(200, "Content-Type: application/json", "Content-Encoding: gzip", body="no gzip"),
    "/no-http": b"Thank you\r\n\r\n",
    "/303": answer(303, "Location: /303"),
    "/303-then-402": answer(303, "Location: /402"),
    "/307-then-402": answer(307, "Location: /402"),
    "/402": answer(402, "Content-Type: text/html", body="<p>Declined"),
    "/500": answer(500),
    "/cut": b"",
}
ENDS = {
    "refused-connection": "compensated",
    "bad-certificate": "compensated",
    "page": "unresolved",
    "broken-compression": "unresolved",
    "no-http": "unresolved",
    "303": "unresolved",
    "303-then-402": "unresolved",
    "307-then-402": "compensated",
    "402": "compensated",
    "500": "unresolved",
    "cut": "unresolved",
}


@asynccontextmanager
async def provider(case):
    """Yield the address of a provider, and the list of the requests that it has read."""
    paths = []

    async def serve(reader, writer):
        with suppress(OSError, EOFError):
            paths.append((await reader.readuntil(b"\r\n\r\n")).split()[1].decode().partition("?")[0])
            writer.write(ANSWERS[paths[-1]])
        writer.close()

    tls = None
    if case == "bad-certificate":
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        trustme.CA().issue_cert("127.0.0.1").configure_cert(tls)
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        url = f"{'https' if tls else 'http'}://127.0.0.1:{listener.getsockname()[1]}/{case}"
        if case == "refused-connection":
            yield url, paths
        else:
            async with await asyncio.start_server(serve, sock=listener, ssl=tls):
                yield url, paths


async def with_httpx(url, library=httpx):
    # Loading the authorities of the system would take longer than the test.
    options = {"verify": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), "trust_env": False, "timeout": LIMIT_SECONDS}
    async with library.AsyncClient(follow_redirects="then" in url, **options) as client:
        (await client.post(url)).raise_for_status().json()


async def with_aiohttp(url: str):
    async with aiohttp.ClientSession() as client, client.post(url) as response:
        response.raise_for_status()
        await response.json()


async def with_requests(url):
    with requests.Session() as session:
        session.trust_env = False
        response = await asyncio.to_thread(session.post, url, timeout=LIMIT_SECONDS)
    response.raise_for_status()
    response.json()


CLIENTS = {
    "httpx": with_httpx,
    "httpx2": partial(with_httpx, library=httpx2),
    "aiohttp": with_aiohttp,
    "requests": with_requests,
}


def saga_of(call):
    async def charge(url: str) -> None:
        await call(url)

    return Saga("order", str).step("charge", charge)


async def end_of_job(call, url, retry=RetryPolicy.none()):  # noqa: B008
    jobs = Jobs(MemoryJobStore())
    place = jobs.saga(saga_of(call), retry=retry)
    async with jobs, jobs.work("default"):
        return (await (await place.enqueue(url)).wait(LIMIT_SECONDS)).reason


async def is_in_doubt(call, url=""):
    result = await saga_of(call).run(url)
    assert result.failed_step == "charge"
    return result.is_in_doubt


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("case", ENDS)
async def test_a_saga_is_compensated_only_if_the_provider_has_refused_or_has_got_nothing(case, client):
    async with provider(case) as (url, paths):
        assert await end_of_job(CLIENTS[client], url) == ENDS[case]
        assert await is_in_doubt(CLIENTS[client], url) is (ENDS[case] == "unresolved")
    assert bool(paths) is (f"/{case}" in ANSWERS)


@pytest.mark.parametrize("case", ["page", "500", "402"])
@pytest.mark.parametrize("error_text", [True, False])
async def test_a_responder_judges_the_error_of_its_client_before_it_hides_secrets(case, error_text):
    async with provider(case) as (url, _), connect("memory://", error_text=error_text) as mq:
        await mq.declare(Topology().queue("payments"))
        async with mq.respond("payments", str, with_aiohttp):
            with pytest.raises(ResponderError) as raised:
                await mq.request("", "payments", f"{url}?key=s3cret", str)
    assert raised.value.is_in_doubt is (ENDS[case] == "unresolved")
    assert "s3cret" not in raised.value.reason


@pytest.mark.parametrize("case", ["page", "500", "402"])
async def test_a_policy_that_does_not_retry_the_error_of_a_client_does_not_end_its_doubt(case):
    policy = RetryPolicy.fixed(3, 0).except_for(aiohttp.ClientResponseError)
    async with provider(case) as (url, paths):
        assert await end_of_job(with_aiohttp, url, policy) == ENDS[case]
    assert len(paths) == 1


async def test_a_first_host_that_is_down_does_not_hide_the_answer_of_the_second():
    async with provider("refused-connection") as (down, _), provider("broken-compression") as (url, _):

        async def with_fallback(url):
            try:
                await with_requests(down)
            except requests.ConnectionError:
                await with_requests(url)

        assert await is_in_doubt(with_fallback, url)


@pytest.mark.parametrize("case", ["refused-connection", "bad-certificate", "broken-compression", "303"])
async def test_urllib3_follows_the_same_rule(case):
    async with provider(case) as (url, _):
        with urllib3.PoolManager(timeout=LIMIT_SECONDS) as pool:
            call = partial(asyncio.to_thread, pool.request, "POST")
            assert await is_in_doubt(call, url) is (ENDS[case] == "unresolved")


class ChatApiError(requests.HTTPError):
    """The error of an API that refuses with status 200."""


class ContentTypeError(ValueError):
    """A program's own class, named like that of aiohttp."""


@pytest.mark.parametrize(
    "error", [ChatApiError("no such user", response=SimpleNamespace(status_code=200)), ContentTypeError("no picture")]
)
async def test_a_class_from_another_package_is_a_refusal(error):
    async def refuse(url):
        raise error from httpx.DecodingError("no gzip")

    assert not await is_in_doubt(refuse)
