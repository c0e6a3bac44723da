"""The token of `acemq deck`: link, form, cookie and guesses."""

import asyncio
from datetime import timedelta

import httpx
import pytest
from starlette.requests import Request
from starlette.responses import JSONResponse

from acemq.deck import Operator
from acemq.deck.token_gate import TokenGate
from tests.support.clock import clock as clock

TOKEN = "a-token-with-thirty-two-characters"
OWN_PAGE = {"Sec-Fetch-Site": "same-origin"}
SECOND = timedelta(seconds=1)


def browser(clock, *, asks=False, token=TOKEN, role="operate", address="http://deck:8642", **options):
    """Behind the gate is a page that names the operator."""
    gate = TokenGate(token, Operator("amy", role), asks=asks, clock=clock)

    async def page(scope, receive, send):
        operator = await gate.operator_of(Request(scope))
        await JSONResponse(operator and [operator.name, operator.role])(scope, receive, send)

    return httpx.AsyncClient(transport=httpx.ASGITransport(gate.around(page)), base_url=address, **options)


async def after_the_wait(clock, request):
    task = asyncio.create_task(request)
    await clock.advance(SECOND * 0.9)
    assert not task.done()
    await clock.advance(SECOND * 0.1)
    return await task


async def test_the_link_sets_a_cookie_for_eight_hours_and_leaves_the_address(clock):
    async with browser(clock) as amy:
        answer = await amy.get(f"/jobs/7?queue=a+b&token={TOKEN}")
        assert (answer.status_code, str(answer.next_request.url)) == (303, "http://deck:8642/jobs/7?queue=a+b")
        attributes = set(answer.headers["set-cookie"].lower().split("; ")[1:])
        assert attributes == {"httponly", "max-age=28800", "path=/", "samesite=lax"}
        await clock.advance(timedelta(hours=8) - SECOND)
        assert (await amy.get("/")).json() == ["amy", "operate"]
        await clock.advance(SECOND)
        assert (await amy.get("/")).status_code == 403


@pytest.mark.parametrize(
    ("address", "headers"),
    [
        ("https://deck", {}),
        ("http://deck", {"X-Forwarded-Proto": "https"}),
        ("http://deck", {"Origin": "https://deck"}),
    ],
)
async def test_the_cookie_is_secure_under_https(clock, address, headers):
    async with browser(clock, address=address) as amy:
        assert "; Secure" in (await amy.get(f"/?token={TOKEN}", headers=headers)).headers["set-cookie"]


async def test_a_cookie_holds_in_each_process_with_the_token_and_only_unchanged(clock):
    async with browser(clock) as amy:
        ((name, value),) = (await amy.get(f"/?token={TOKEN}")).cookies.items()

    async def status(cookie, **options):
        async with browser(clock, headers={"Cookie": f"{name}={cookie}".encode()}, **options) as other:
            return (await other.get("/")).status_code

    assert await status(value) == 200
    assert await status(value, token=TOKEN.upper()) == 403
    assert await status(value, address="http://deck:8643") == 403
    for changed in (value.replace("amy", "bob"), f"9{value}", value[:-1], "", "..", "é.é.é"):
        assert await status(changed) == 403


async def test_a_process_accepts_only_the_cookies_that_were_made_since_its_start(clock):
    async with browser(clock) as amy, browser(clock) as running:
        await clock.advance(SECOND / 10)
        cookies = (await amy.get(f"/?token={TOKEN}")).cookies
        await clock.advance(SECOND / 10)
        running.cookies = cookies
        async with browser(clock, cookies=cookies) as restarted:
            assert [(await each.get("/")).status_code for each in (running, restarted)] == [200, 403]
            assert "Nothing was saved" in (await restarted.post("/acts/edit-job", headers=OWN_PAGE)).text


async def test_the_form_signs_in_by_name_and_returns_to_the_wanted_page(clock):
    async with browser(clock, asks=True, follow_redirects=True) as bob:
        form = await bob.get(f"/jobs?queue=mail&token={TOKEN}")  # no link signs in: logs and histories keep it
        assert form.status_code == 403
        assert 'name="next" value="jobs?queue=mail"' in form.text
        given = {"token": TOKEN, "name": "Bob Ö. <b>;", "next": "jobs?queue=mail"}
        assert (await bob.post("/sign-in", data=given, headers={"Sec-Fetch-Site": "cross-site"})).status_code == 403
        page = await bob.post("/sign-in", data=given, headers=OWN_PAGE)
        assert (page.url.raw_path, page.json()) == (b"/jobs?queue=mail", ["Bob Ö. <b>;", "operate"])


@pytest.mark.parametrize("to", ["//other.example/", "https://other.example/", "\\\\other.example", "a\r\nb: é"])
async def test_the_form_leads_to_no_other_host(clock, to):
    async with browser(clock, asks=True) as bob:
        answer = await bob.post("/sign-in", data={"token": TOKEN, "name": "bob", "next": to}, headers=OWN_PAGE)
    assert answer.headers["location"].startswith("./")
    assert answer.next_request.url.host == "deck"


async def test_an_error_of_the_form_names_its_field_and_keeps_the_name(clock):
    async with browser(clock, asks=True, headers=OWN_PAGE) as bob:
        for name in ("", "x" * 129, "a\0b"):
            page = await bob.post("/sign-in", data={"token": TOKEN, "name": name})
            assert (page.status_code, 'id="name-error"' in page.text) == (403, True)
        page = await after_the_wait(clock, bob.post("/sign-in", data={"token": "wröng", "name": '"><b>'}))
        assert 'id="token-error"' in page.text
        assert 'value="&#34;&gt;&lt;b&gt;"' in page.text
        assert "wröng" not in page.text
        assert not bob.cookies
        assert (await bob.post("/sign-in", content=b"x" * 2_000_000)).status_code == 413


async def test_guesses_wait_and_lock_no_operator_out(clock, caplog):
    async with browser(clock) as amy:
        guesses = asyncio.gather(*(amy.get(f"/?token={number}") for number in range(20)))
        await clock.advance(SECOND / 20)
        assert not guesses.done()
        assert (await after_the_wait(clock, amy.get(f"/?token={TOKEN}"))).status_code == 303
        assert {each.status_code for each in await guesses} == {403}
        assert (await amy.get("/")).status_code == 200  # without a wait
        await clock.advance(timedelta(minutes=1))
        assert (await amy.get(f"/?token={TOKEN}")).status_code == 303
    assert caplog.text.count("a wrong token") == 1


async def test_a_cookie_is_refused_with_another_role_and_after_its_sign_out(clock):
    async with browser(clock, role="view") as amy, browser(clock, role="purge") as elsewhere:
        await amy.get(f"/?token={TOKEN}")
        cookie = {"Cookie": "; ".join(f"{name}={value}" for name, value in amy.cookies.items())}
        assert (await elsewhere.get("/", headers=cookie)).status_code == 403
        assert (await amy.post("/sign-out", headers={"Sec-Fetch-Site": "cross-site"})).status_code == 403
        assert (await amy.get("/", headers=cookie)).json() == ["amy", "view"]

        await amy.post("/sign-out", headers=OWN_PAGE)
        assert (len(amy.cookies), (await amy.get("/", headers=cookie)).status_code) == (0, 403)
        assert (await amy.get(f"/?token={TOKEN}", follow_redirects=True)).json() == ["amy", "view"]


@pytest.mark.parametrize(
    ("act", "to", "advice"),
    [("edit-job", "acts/edit-job?job=7", "fill in the form again"), ("run-now", "", "repeat the action")],
)
async def test_the_sign_in_after_a_sent_form_returns_to_that_form(clock, act, to, advice):
    async with browser(clock, asks=True, headers=OWN_PAGE) as amy:
        page = (await amy.post(f"/acts/{act}?job=7")).text
        assert (f'name="next" value="{to}"' in page, advice in page) == (True, True)
