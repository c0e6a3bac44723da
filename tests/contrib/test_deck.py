"""The Deck of the manual's programs, mounted below a path: sign-in, one view and one act."""

import os
import re
import runpy
import signal
import sys
from pathlib import Path

import httpx
import pytest

from acemq import DbJobStore
from acemq.jobs import Jobs, Place
from tests.app.conftest import Command
from tests.deck.job_repairs import edit_requeue_and_cancel
from tests.deck.shop import Visitor
from tests.services import free_ports
from tests.support.waiting import until_async

ROOT = Path(__file__).parents[2]
SNIPPETS = ROOT / "docs" / "snippets" / "deck"
OWN_PAGE = {"Sec-Fetch-Site": "same-origin"}
SITE = """
import os, sys, socketserver, wsgiref.simple_server
import django
from django.conf import settings

settings.configure(
    SECRET_KEY="for tests",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF="django_urls",
    INSTALLED_APPS=[*(f"django.contrib.{app}" for app in ("auth", "contenttypes", "sessions")), "acemq.contrib.django"],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.common.CommonMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "site.db", "ATOMIC_REQUESTS": True}},
)
django.setup()

import django_urls
from django.contrib.auth import login
from django.contrib.auth.models import User
from django.core.management import call_command
from django.http import HttpResponse
from django.urls import include, path
from acemq.contrib.django import deck_urls, enqueue, get_jobs
from acemq.deck import Operator


@get_jobs().task("mail.send", queue="mail")
def send(to: str = ""): ...


def sign_in(request, name):
    login(request, User.objects.get(username=name))
    return HttpResponse()


async def by_header(request):
    return Operator(request.headers["X-Name"])


django_urls.urlpatterns += [
    path("login/<name>", sign_in),
    path("<tenant>/other/", include(deck_urls(jobs=get_jobs(), authorize=by_header))),
]
call_command("migrate", verbosity=0)
User.objects.create(username="amy", is_staff=True)
User.objects.create(username="eve")
enqueue(send)

server, port = sys.argv[1], int(sys.argv[2])
if server == "asgi":
    import uvicorn
    from django.core.asgi import get_asgi_application

    uvicorn.run(get_asgi_application(), port=port, lifespan="off", log_level="warning")
else:
    from django.core.wsgi import get_wsgi_application

    class Threads(socketserver.ThreadingMixIn, wsgiref.simple_server.WSGIServer):
        daemon_threads = True

    try:
        wsgiref.simple_server.make_server("127.0.0.1", port, get_wsgi_application(), Threads).serve_forever()
    except KeyboardInterrupt:
        pass
"""


async def look_and_pause(browser, root):
    """Open the overview with its styles, and pause the queue `mail`. Return the overview."""
    overview = await browser.get(root.rstrip("/"))
    assert (overview.status_code, overview.url.path) == (200, root)
    assert "has 1 pending job and no live worker" in overview.text
    assert overview.headers["content-security-policy"].startswith("default-src 'self'")
    styles = await browser.get(overview.url.join(re.search(r'stylesheet" href="([^"]+)', overview.text)[1]))
    assert styles.headers["content-type"].startswith("text/css")

    act = f"{root}acts/pause-queue?queue=mail"
    assert (await browser.post(act, headers={"Sec-Fetch-Site": "cross-site"})).status_code == 403
    done = await browser.post(act, data={"note": "für später"}, headers=OWN_PAGE)
    assert (done.status_code, done.url.path) == (200, f"{root}queues/jobs/mail")
    assert "für später" in done.text
    return overview


async def assert_paused_by_amy(url):
    async with Jobs(url) as jobs:
        assert [(each.name, each.paused_by) for each in await jobs.queues.all()] == [("mail", "amy")]
        assert [(each.by, each.via) for each in (await jobs.audit.page()).rows] == [("amy", "deck")]


async def test_in_fastapi_behind_a_proxy_that_signs_users_in(tmp_path, monkeypatch):
    url = f"sqlite:///{tmp_path}/jobs.db"
    async with Jobs(DbJobStore(url, create_schema=True)) as jobs:
        await jobs.task("mail.send", queue="mail")(lambda: None).enqueue()
    for name, value in (("ACEMQ_URL", "memory://"), ("ACEMQ_JOBS_URL", url), ("PROXY_SECRET", "s3cret")):
        monkeypatch.setenv(name, value)
    program = runpy.run_path(str(SNIPPETS / "behind_proxy.py"))
    transport = httpx.ASGITransport(program["web"])

    async with program["jobs"], program["app"].lifespan():
        async with httpx.AsyncClient(transport=transport, base_url="http://shop", follow_redirects=True) as browser:
            browser.headers["X-Forwarded-User"] = "amy"
            for secret in ("", "guess"):
                assert (await browser.get("/deck/", headers={"X-Proxy-Secret": secret})).status_code == 403
            browser.headers["X-Proxy-Secret"] = "s3cret"
            assert (await browser.post("/deck/acts/pause-queue?queue=mail", headers=OWN_PAGE)).status_code == 403
            browser.headers["X-Forwarded-Groups"] = "staff,on-call"
            await look_and_pause(browser, "/deck/")
    await assert_paused_by_amy(url)


@pytest.mark.full
@pytest.mark.parametrize(
    ("server", "has_broker"),
    [
        ("wsgi", True),
        ("asgi", False),
        pytest.param("wsgi", False, marks=pytest.mark.full),
        pytest.param("asgi", True, marks=pytest.mark.full),
    ],
)
async def test_in_django(tmp_path, server, has_broker):
    (port,) = free_ports(1)
    environment = {"PYTHONPATH": f"{ROOT}{os.pathsep}{SNIPPETS}"}
    if has_broker:
        environment["ACEMQ_URL"] = "memory://"
    command = [sys.executable, "-c", SITE, server, str(port)]
    with Command(command, tmp_path, tmp_path / "output", environment) as site:
        options = {"follow_redirects": True, "timeout": 30, "trust_env": False}
        async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{port}", **options) as browser:

            async def answers():
                assert site.process.poll() is None, site.output
                try:
                    return (await browser.get("/ops/deck/")).status_code == 403
                except httpx.TransportError:
                    return False

            await until_async(answers, within=60)
            await browser.get("/login/eve")
            assert (await browser.get("/ops/deck/jobs")).status_code == 403
            await browser.get("/login/amy")
            overview = await look_and_pause(browser, "/ops/deck/")
            assert ("broker" in overview.text) == has_broker
            await browser.post("/ops/deck/theme", data={"theme": "dark"}, headers=OWN_PAGE)
            assert 'data-theme="dark"' in (await browser.get("/ops/deck/jobs")).text
            assert (await browser.get("/acme/other/jobs", headers={"X-Name": "bob"})).status_code == 200
            assert "Traceback" not in site.output
            assert (await browser.get("/acme/other/jobs")).status_code == 403
            assert "authorize has failed" in site.output
            await assert_paused_by_amy(url := f"sqlite:///{tmp_path}/site.db")
            amy = Visitor(None)
            amy.client, browser.base_url = browser, browser.base_url.join("/ops/deck/")
            browser.headers.update(OWN_PAGE)
            async with Jobs(url) as jobs:
                await edit_requeue_and_cancel(amy, jobs, (await jobs.read.page(Place.ACTIVE)).rows[0].id)
        assert (await site.ends_on(signal.SIGINT))[0] == 0
