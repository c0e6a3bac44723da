"""The recipes for webhooks do what their page says."""

import hmac
import json
from datetime import UTC, datetime, timedelta

import httpx
import pytest

from acemq import MovableClock
from acemq.testing import JobsHarness

HOUR = timedelta(hours=1)


def signature_of(body):
    return hmac.new(b"secret", body, "sha256").hexdigest()


async def test_a_repeat_that_differs_is_accepted_and_booked_once(snippet, monkeypatch):
    monkeypatch.setenv("WEBHOOK_SECRET", "secret")
    shop = snippet("webhooks/incoming.py")
    client = httpx.AsyncClient(transport=httpx.ASGITransport(shop.web), base_url="http://shop.test")

    async def post(signature=None, **event):
        body = json.dumps(event).encode()
        headers = {"x-signature": signature or signature_of(body)}
        return (await client.post("/webhooks/payments", content=body, headers=headers)).status_code

    async with JobsHarness(shop.jobs) as h, client:
        assert await post(id="e-1", order="o-1") == 204
        await h.advance(timedelta(days=3))
        assert await post(id="e-1", order="O-1", attempt=2) == 204
        assert await post("wrong", id="e-2", order="o-2") == 401
        assert [(job.arguments["payment"].order, job.state) for job in h.enqueued(shop.book)] == [("o-1", "succeeded")]


@pytest.mark.full
async def test_a_failing_endpoint_is_disabled_before_its_next_event_and_then_catches_up_in_order(snippet):
    shop, down, received = snippet("webhooks/outgoing.py"), {"bad.test"}, {"good.test": [], "bad.test": []}

    def answer(request):
        assert request.headers["x-signature"] == signature_of(request.content)
        received[request.url.host].append(request.content.decode())
        return httpx.Response(503 if request.url.host in down else 204)

    await shop.http.aclose()
    shop.http = httpx.AsyncClient(transport=httpx.MockTransport(answer))
    async with shop.engine.begin() as connection:
        await connection.run_sync(shop.Base.metadata.create_all)
    # The clock of the test is ahead of the present, so that the time of `retry_now` is due.
    async with JobsHarness(shop.jobs, clock=MovableClock(datetime.now(UTC) + HOUR)) as h, shop.http:
        async with shop.sessions.begin() as session:
            for id, host in enumerate(received, 1):
                session.add(shop.Endpoint(id=id, customer="acme", url=f"https://{host}", secret=b"secret"))
            for event in ("paid", "shipped"):
                await shop.announce(session, "acme", event)
        await h.advance(24 * HOUR)
        assert received == {"good.test": ["paid", "shipped"], "bad.test": ["paid"] * 20}
        assert [job.state for job in await shop.history(1)] == ["succeeded"] * 2

        down.clear()
        await shop.set_enabled(2, True)
        first = min(await shop.history(2), key=lambda job: job.id)
        assert "503" in first.last_error
        await shop.retry_now(first, by="acme")
        await h.run_until_idle()
        assert received["bad.test"][20:] == ["paid", "shipped"]
    await shop.engine.dispose()


async def test_an_endpoint_that_answers_429_is_left_alone_for_as_long_as_it_asks(snippet):
    shop = snippet("webhooks/outgoing.py")
    await shop.http.aclose()
    busy = httpx.MockTransport(lambda _: httpx.Response(429, headers={"retry-after": "600"}))
    shop.http = httpx.AsyncClient(transport=busy)
    async with shop.engine.begin() as connection:
        await connection.run_sync(shop.Base.metadata.create_all)
    async with JobsHarness(shop.jobs) as h, shop.http:
        async with shop.sessions.begin() as session:
            session.add(shop.Endpoint(id=1, customer="acme", url="https://busy.test", secret=b"secret"))
            await shop.announce(session, "acme", "paid")
        await h.advance(60)
        (job,) = await shop.history(1)
        assert (job.reason, job.due_at - h.clock.now()) == ("throttled", timedelta(minutes=9))
    await shop.engine.dispose()
