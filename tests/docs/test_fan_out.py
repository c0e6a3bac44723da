"""The code on the page about fan-out does what the page says."""

import asyncio
import json

import httpx
import pytest

from acemq.testing import JobsHarness


@pytest.fixture
def module(snippet, clients):
    """The model refuses the page `bad`, and throttles the first call for a page `busy`."""
    module = snippet("jobs/fan_out.py")
    module.asked = asked = []
    module.refusal = {"retry-after": "600"}

    def answer(request):
        asked.append(page := json.loads(request.content)["text"])
        if page == "busy" and asked.count(page) == 1:
            return httpx.Response(429, headers=module.refusal)
        return httpx.Response(400 if page == "bad" else 200, text=page.upper())

    module.http = httpx.AsyncClient(transport=httpx.MockTransport(answer), base_url="https://model.example.org")
    return module


@pytest.mark.parametrize("crashes", [False, True])
async def test_a_document_is_saved_with_a_gap_for_its_dead_page(module, clients, capsys, crashes):
    async with JobsHarness(module.jobs, crashes=crashes) as h:
        handle = await module.translate.enqueue("acme", ["a", "bad", "busy"])
        await asyncio.gather(module.follow(handle.id), h.run(handle))
    assert clients.calls[-1] == ("save", "acme", ["A", None, "BUSY"])
    assert capsys.readouterr().out.endswith("succeeded: 2 of 3\n")


@pytest.mark.parametrize(("headers", "wait"), [({}, 30), ({"retry-after": "Fri, 01 Jan 2027 00:10:00 GMT"}, 600)])
async def test_a_429_with_a_date_or_without_a_header_pauses_the_tenant(module, headers, wait):
    module.refusal = headers
    async with JobsHarness(module.jobs) as h:
        began = h.clock.now()
        await module.translate.enqueue("acme", ["busy"])
        await h.advance(1)
        (tenant,) = await module.jobs.queues.groups("model")
    assert (tenant.held_until - began).total_seconds() == wait


async def test_a_withdrawn_document_makes_no_further_call(module, clients):
    async with JobsHarness(module.jobs) as h:
        handle = await module.translate.enqueue("acme", ["busy"])
        await h.advance(60)
        await module.jobs.cancel(handle.id, by="customer", children=True)
        await h.advance(3_600)
    assert (module.asked, clients.calls) == (["busy"], [])
