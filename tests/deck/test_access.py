"""Roles, forms from other sites, headers and sizes."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from fastapi import FastAPI
from starlette.exceptions import HTTPException

from acemq import ConfigurationError
from acemq.deck import Deck, Operator
from acemq.deck.access import MAX_ADDRESS_BYTES, MAX_FORM_BYTES
from acemq.deck.routes import ROUTES
from tests.deck.shop import Page, Visitor

ROLES = (None, "view", "operate", "purge")
NEEDING_PURGE = {"purge-jobs", "purge-messages", "discard-records", "skip-message", "skip-entry", "correct-message"}
"""All other acts need `operate`."""
ELSEWHERE = {"resume-reader", "skip-entry", "resume-key"}
"""The shop has no stream and no held key. See test_streams.py and tests/control/test_held_keys.py."""
ACTS = sorted(
    {route.pattern.removeprefix("/acts/") for route in ROUTES if route.method == "POST"} - {"/theme", *ELSEWHERE}
)


def views_of(shop):
    return [
        *("", "dead", "jobs", "schedules", "outbox", "workers", "audit", "explain?id=x", "explain/x"),
        *("queues/jobs/mail", "queues/broker/orders", "queues/ordered/ledger", "schedules/hourly"),
        *(f"jobs/{shop.dead[0]}", "dead?source=orders.dlq", "dead?reason=fatal", "dead/orders.dlq/m-0", "outbox/o-0"),
    ]


def forms_of(shop):
    """The fields of each act, and the action that the audit has for it."""

    def one(verb, **fields):
        return {"most": 1, "before": datetime.now(UTC) + timedelta(hours=1), "confirm": f"{verb} 1", **fields}

    halt = {"queue": "ledger", "partition": 0, "message": "m-1"}
    return {
        "pause-queue": ({"queue": "reports", "note": "why"}, "pause"),
        "resume-queue": ({"queue": "mail"}, "resume"),
        "cap-queue": ({"queue": "mail", "cap": 3}, "cap"),
        "open-breaker": ({"task": "report"}, "force_breaker"),
        "close-breaker": ({"task": "mail.send"}, "force_breaker"),
        "enqueue": ({"task": "report", "arguments": '{"pages": 3}'}, "enqueue"),
        "edit-job": ({"job": shop.pending, "revision": 1, "arguments": '{"pages": 3}'}, "edit"),
        "cap-groups": ({"queue": "mail", "cap": 3}, "cap_groups"),
        "reset-group": ({"queue": "mail", "group": "acme"}, "reset_group"),
        "signal": ({"job": shop.pending, "name": "approval", "value": "true"}, "signal"),
        "run-now": ({"job": shop.pending}, "edit"),
        "cancel-job": ({"job": shop.pending}, "cancel"),
        "cancel-children": ({"job": shop.pending, "shown": 0, "confirm": "cancel 0"}, "cancel"),
        "requeue-with-children": ({"job": shop.dead[0]}, "requeue"),
        "reveal": ({"job": shop.dead[0]}, "reveal"),
        "repeat-step": ({"job": shop.dead[-1], "step-ship": "on"}, "requeue"),
        "correct-message": ({"source": "orders.dlq", "id": "m-0", "body": '"card 4242"'}, "correct_message"),
        "trigger-schedule": ({"schedule": "hourly"}, "trigger"),
        "enable-schedule": ({"schedule": "off"}, "edit_schedule"),
        "disable-schedule": ({"schedule": "hourly"}, "edit_schedule"),
        "pause-consumers": ({"queue": "orders"}, "pause_consumers"),
        "resume-consumers": ({"queue": "orders"}, "resume_consumers"),
        "resume-partition": (halt, "resume_partition"),
        "force-backlog": ({**halt, "confirm": "force"}, "resume_partition"),
        "skip-message": ({**halt, "confirm": "skip 1"}, "skip_message"),
        "cancel-jobs": (one("cancel", queue="reports"), "cancel"),
        "requeue-jobs": (one("requeue", all=1), "requeue"),
        "purge-jobs": (one("purge", all=1), "purge"),
        "replay-messages": (one("replay", source="orders.dlq", all=1), "replay"),
        "purge-messages": (one("purge", source="orders.dlq", all=1), "purge_messages"),
        "release-records": (one("release", all=1), "release_records"),
        "discard-records": (one("discard", id="o-0", reason="too old"), "discard_records"),
    }


async def state_of(shop):
    return (
        (await shop.jobs.audit.page()).rows,
        await shop.depth(),
        shop.ledger.halted_at,
        (await shop.outbox.status()).retired,
    )


@pytest.mark.full
@pytest.mark.parametrize("act", ACTS)
async def test_an_act_needs_its_role_and_the_decks_own_page_and_is_audited(shop, act):
    await shop.jobs.queues.pause("mail", by="ben")
    await shop.jobs.breakers.open("mail.send", by="ben")
    await shop.jobs.schedules.save("off", "@daily", shop.report.call(), by="ben")
    await shop.jobs.schedules.edit("off", revision=1, by="ben", enabled=False)
    if act == "repeat-step":
        shop.dead += await shop.fail_workflows(1)
    deck, (form, action), before = shop.deck(), forms_of(shop)[act], await state_of(shop)
    needed = "purge" if act in NEEDING_PURGE else "operate"
    for role in ROLES[: ROLES.index(needed)]:
        refused = await Visitor(deck, role).post(f"acts/{act}", **form)
        assert (refused.status, f"needs the role {needed}" in refused.text) == (403, role is not None)
        for address in (f"acts/{act}", f"acts/{act}/result"):
            assert (await Visitor(deck, role).open(address, **form)).status in (403, 404, 405)
    amy = Visitor(deck, needed)
    foreign = await amy.client.post(f"acts/{act}", data=form, headers={"Sec-Fetch-Site": "cross-site"})
    await amy.open(f"acts/{act}", **form)
    assert (foreign.status_code, await state_of(shop)) == (403, before)

    done = await amy.post(f"acts/{act}", **form)
    assert done.status == 200, done.text
    assert [each.status_code for each in done.response.history] == [303] * (act != "reveal")
    assert [(each.by, each.action) for each in await shop.audit()] == [("amy", action)]


@pytest.mark.full
@pytest.mark.parametrize("role", ROLES)
async def test_each_view_needs_an_operator_and_offers_only_the_acts_of_the_role(shop, role):
    visitor, offered = Visitor(shop.deck(), role), set()

    async def pack(order: int) -> None: ...

    await shop.app.mq.pipeline("fulfil", int).step("pack", pack).start()
    views = [*views_of(shop), "queues/pipeline/fulfil"]
    for route in ROUTES:
        paths = (f"/{each.partition('?')[0]}" for each in views)
        assert (
            route.role != "view" or route.method == "POST" or any(re.fullmatch(route.pattern, each) for each in paths)
        )
    for address in views:
        page = await visitor.open(address)
        assert page.status == (200 if role else 403), address
        assert page.response.headers["cache-control"] == "no-store"
        assert page.response.headers["referrer-policy"] == "same-origin"
        policy = "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
        assert page.response.headers["content-security-policy"] == policy
        assert "s3same" not in page.html
        offered |= {each["url"].path.partition("/acts/")[2] for each in (*page.links, *page.buttons)} - {""}
    assert bool(offered) == (role in ROLES[2:])
    assert offered & NEEDING_PURGE == (NEEDING_PURGE - ELSEWHERE if role == "purge" else set())
    for address, secret in (("dead/orders.dlq/m-0", "card 4111"), ("outbox/o-0", "iban")):
        assert (secret in (await visitor.open(address)).html) == (role in ROLES[2:])


@pytest.mark.parametrize(
    ("headers", "is_allowed"),
    [
        ({}, False),
        ({"Sec-Fetch-Site": "same-site", "Origin": "http://deck.test"}, False),
        ({"Sec-Fetch-Site": "none"}, False),
        ({"Origin": "null"}, False),
        ({"Origin": "http://deck.test.other.test"}, False),
        ({"Origin": "http://deck.test:81"}, False),
        ({"Referer": "http://deck.test/"}, False),
        ({"Origin": "https://deck.test"}, True),
        ({"Sec-Fetch-Site": "same-origin", "Origin": "https://public.test"}, True),
    ],
)
async def test_a_post_must_come_from_the_same_origin(calm_shop, amy, headers, is_allowed):
    del amy.client.headers["Sec-Fetch-Site"]
    answer = await amy.client.post("acts/open-breaker", data={"task": "report"}, headers=headers)
    assert (answer.status_code, len(await calm_shop.audit())) == ((200, 1) if is_allowed else (403, 0))


async def test_a_link_from_elsewhere_shows_no_result_and_no_button_to_continue(shop, amy):
    amy.client.headers["Sec-Fetch-Site"] = "cross-site"
    assert "Call me" not in (await amy.open("", said="Call me")).html
    result = await amy.open("acts/purge-jobs/result", all=1, most=3, before="2100-01-01", goes_on=1)
    assert (result.response.url.path, "Continue" in result.text) == ("/jobs", False)


def failing(request):
    raise RuntimeError("the session store is down")


async def refusing(request):
    raise HTTPException(401)


@pytest.mark.parametrize("authorize", [failing, refusing, lambda _: True, lambda _: Operator("amy", "admin")])
async def test_any_answer_of_authorize_but_an_operator_is_a_403(calm_shop, authorize):
    page = await Visitor(calm_shop.deck(authorize=authorize)).open()
    assert (page.status, "session store" in page.html, "orders" in page.html) == (403, False, False)


async def test_the_size_of_a_request_is_limited(calm_shop, amy):
    async def endless():
        while True:
            yield b"x" * (MAX_FORM_BYTES // 8)

    assert (await amy.client.post("acts/open-breaker", content=endless())).status_code == 413
    assert (await amy.open("jobs", tag="x" * MAX_ADDRESS_BYTES)).status == 414
    assert (await amy.client.post("acts/open-breaker", content=b"a=1&" * 1_000)).status_code == 400


@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (lambda: Deck(authorize=failing), "nothing to show"),
        (lambda: Deck("amqp://localhost", authorize=failing), "an App or an open AceMQ, not str"),
        (lambda: Deck(jobs="sqlite:///jobs.db", authorize=failing), "must be a Jobs"),
        (lambda: Deck(outbox=object(), authorize=failing), "is not an outbox store"),
        (lambda: Deck(authorize=None), "must be a function"),
        (lambda: Operator(""), "1 to 128 characters"),
    ],
)
def test_wrong_arguments_are_refused_at_the_call(make, reason):
    with pytest.raises(ConfigurationError, match=reason):
        make()


@pytest.mark.parametrize("proxy_strips", ["", "/shop/eu"])
async def test_mounted_in_fastapi_below_a_path_also_behind_a_proxy(shop, proxy_strips):
    async def authorize(request):
        return Operator("amy", "operate") if request.cookies.get("user") == "amy" else None

    web = FastAPI()
    web.mount("/admin/deck", shop.deck(authorize=authorize, title="shop, production"))

    async def proxy(scope, receive, send):
        assert scope["path"].startswith(f"{proxy_strips}/admin/deck/")
        await web({**scope, "path": scope["path"].removeprefix(proxy_strips)}, receive, send)

    amy = Visitor(proxy, root=f"{proxy_strips}/admin/deck/")
    assert (await amy.open()).status == 403
    amy.client.cookies["user"] = "amy"
    queue = await amy.press(await amy.open(), "mail")
    (style,) = (each["href"] for _, each in queue.tags if each.get("rel") == "stylesheet")
    assert "--accent" in (await amy.client.get(queue.response.url.join(style))).text
    paused = await amy.press(await amy.press(queue, "Pause"), "Pause", note="provider is down")
    assert "Queue mail is paused." in paused.text
    assert "shop, production" in paused.html
    dark = await amy.press(paused, "Keep", theme="dark")
    assert (dark.response.url.path, dark.tags[0][1]["data-theme"]) == (queue.response.url.path, "dark")


async def test_the_theme_form_leads_to_no_other_host(amy):
    for back in ("//other.test/", "https://other.test/", "\\\\other.test", "a\r\nSet-Cookie: x=1"):
        assert Page(await amy.client.post("theme", data={"back": back})).response.url.host == "deck.test"
