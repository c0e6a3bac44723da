"""A program with one trouble of each kind, and a visitor of its Deck."""

import asyncio
import warnings
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from html import unescape
from html.parser import HTMLParser
from re import DOTALL, sub

import httpx

from acemq import (
    Envelope,
    FatalError,
    MemoryJobStore,
    MemoryOutboxStore,
    MovableClock,
    OutboxRecord,
    RetryPolicy,
    Topology,
)
from acemq.deck import Deck, Operator
from acemq.jobs import Dedupe, JobContext, JobFilter, Jobs, Misfire, Place, Until
from tests.control.ledger import Ledger
from tests.support.waiting import until, until_async

OWN_PAGE = {"Sec-Fetch-Site": "same-origin"}


class CardDeclined(FatalError):
    pass


def by_header(request):
    return Operator("amy", role) if (role := request.headers.get("role")) else None


class Shop:
    """`text` is in its errors, arguments, bodies and ids; `cause` only in its errors."""

    def __init__(self, folder, url, *, text="", cause="", store=None, queue="orders", ordered="ledger"):
        self.text, self.queue, self.is_failing, self.handled = text, queue, True, []
        self.raises = None
        self.cause = cause = cause or text
        self.ledger = Ledger(folder, url, queue=ordered, control="all")
        self.app = app = self.ledger.app
        self.clock = MovableClock(datetime.now(UTC) - timedelta(hours=2))
        self.jobs = jobs = Jobs(store or MemoryJobStore(clock=self.clock), **({} if store else {"clock": self.clock}))
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            self.outbox = MemoryOutboxStore(max_attempts=1)
        app.declare(Topology().queue(queue, type="classic", dead_letter=True))

        @app.consume(queue, str)
        async def charge(message):
            if self.is_failing:
                raise CardDeclined(self.raises or f"the bank has said no {cause}")
            self.handled.append(message.id)

        @jobs.task("mail.send", queue="mail", redact=["password"])
        async def send(to: str, password: str = "") -> None:
            raise FatalError(f"no such mailbox {cause}")

        @jobs.task("report", queue="reports")
        async def report(pages: int = 1) -> None: ...

        self.send, self.report = send, report

    def deck(self, **options):
        return Deck(self.app, **{"jobs": self.jobs, "outbox": self.outbox, "authorize": by_header, **options})

    @asynccontextmanager
    async def running(self):
        async with self.jobs, self.ledger.running():
            yield self

    async def get_into_trouble(self, count=3):
        await self.miss_a_schedule()
        self.dead, self.letters = await self.kill_jobs(count), await self.dead_letter(count)
        self.pending = (await self.report.options(delay=timedelta(hours=1)).enqueue(2)).id
        self.records = await self.retire(count)
        await self.ledger.halt(1, ids=self.text[:100] or None)

    async def miss_a_schedule(self):
        cron = f"{(self.clock.now().minute + 30) % 60} * * * *"  # not due while a test runs
        await self.jobs.schedules.save("hourly", cron, self.report.call(), by="ben", misfire=Misfire.SKIP)
        await self.clock.advance(timedelta(hours=2))
        async with self.jobs.work("reports"):
            await until_async(self._has_occurrence)

    async def _has_occurrence(self):
        await self.clock.advance(timedelta(milliseconds=10))
        return bool((await self.jobs.schedules.occurrences("hourly")).rows)

    async def kill_jobs(self, count):
        handles = await self.jobs.enqueue_many([self.send.call(f"ben{self.text}", "s3same") for _ in range(count)])

        async def are_dead():
            await self.clock.advance(timedelta(milliseconds=10))
            return not (await self.jobs.read.count(Place.ACTIVE, JobFilter(queue="mail"))).value

        async with self.jobs.work("mail"):
            await until_async(are_dead)
        await self.clock.advance(timedelta(milliseconds=10))
        return [each.id for each in handles]

    async def fail_workflows(self, count, *, retry=None, items=0):
        """Without `retry`, each refunds its order and dies."""

        async def echo(value=None):
            return value

        async def ship():
            if self.is_failing:
                raise ConnectionError(f"the carrier is away {self.cause}")

        @self.jobs.task("fulfil", queue="workflows", retry=RetryPolicy.none())
        async def fulfil(job: JobContext, order: int) -> None:
            await job.step("validate", echo)
            await job.step("charge", echo, f"receipt-7{self.text}")
            await job.step("invoice", self.report.options(delay=timedelta(hours=1)).enqueue)
            for number in range(items):
                await job.step(f"pack {number}", echo)
            try:
                await job.step(f"ship{self.text}", ship, retry=retry or RetryPolicy.none())
            except ConnectionError:
                await job.step(f"refund{self.text}", echo)
                raise

        calls = [fulfil.options(dedupe=Dedupe(f"order-{each}", Until.DONE)).call(each) for each in range(count)]
        handles = await self.jobs.enqueue_many(calls)
        await self.run_workflows()
        return [each.id for each in handles]

    async def run_workflows(self):
        async def are_at_rest():
            await self.clock.advance(timedelta(milliseconds=10))
            active = await self.jobs.read.page(Place.ACTIVE, JobFilter(queue="workflows"))
            return all(each.view == "suspended" for each in active.rows)

        async with self.jobs.work("workflows"):
            await until_async(are_at_rest)

    async def dead_letter(self, count, prefix="m"):
        ids, before = [f"{prefix}-{number}{self.text[:100]}" for number in range(count)], await self.depth()
        for id in ids:
            await self.app.mq.send(self.queue, f"card 4111 {self.text}", message_id=id)

        async def have_failed():
            return await self.depth() == before + count

        await until_async(have_failed)
        return ids

    async def depth(self):
        return (await self.app.mq.depth(f"{self.queue}.dlq")).ready

    async def retire(self, count, prefix="o"):
        ids = [f"{prefix}-{number}{self.text[:40]}" for number in range(count)]
        for id in ids:
            envelope = Envelope.of("order.placed", id=id)
            await self.outbox.add(OutboxRecord.of("shop", "order.placed", {"iban": self.text}, envelope=envelope))
        batch = await self.outbox.claim(count)
        for each in batch.records:
            await self.outbox.failed(each.id, f"no such exchange {self.cause}", batch.token)
        return ids

    async def until_handled(self, count):
        await until(lambda: len(self.handled) >= count)

    async def audit(self):
        return [each for each in (await self.jobs.audit.page(most=200)).rows if each.via == "deck"]


class Page(HTMLParser):
    """The links, buttons and text of a response."""

    def __init__(self, response):
        super().__init__()
        self.response, self.status, self.html = response, response.status_code, response.text
        self.links, self.buttons, self.tags, self._form, self._open = [], [], [], None, None
        self.feed(self.html)
        main = sub(r"\A.*<main", "<main", self.html, flags=DOTALL)
        self.text = " ".join(unescape(sub(r"<[^>]*>", "", main)).split())

    def handle_starttag(self, tag, attrs):
        given = dict(attrs)
        self.tags.append((tag, given))
        if tag == "form":
            self._form = given
        elif tag == "a":
            self.links.append(self._begin("get", given["href"]))
        elif tag == "button" and given.get("type") != "button":
            self.buttons.append(self._begin(self._form.get("method"), given.get("formaction") or self._form["action"]))

    def _begin(self, method, address):
        self._open = {"label": "", "method": method or "get", "url": self.response.url.join(address)}
        return self._open

    def handle_data(self, data):
        if self._open is not None:
            self._open["label"] += data

    def handle_endtag(self, tag):
        if tag in ("a", "button"):
            self._open = None

    def control(self, label):
        found = [each for each in (*self.links, *self.buttons) if each["label"].strip().startswith(label)]
        assert found, f"{label!r} is not on this page: {self.text}"
        return found[0]


class Visitor:
    """A browser without script."""

    def __init__(self, web, role="purge", root="/"):
        headers = {**OWN_PAGE, **({"role": role} if role else {})}
        transport = httpx.ASGITransport(web)
        self.client = httpx.AsyncClient(
            transport=transport, base_url=f"http://deck.test{root}", headers=headers, follow_redirects=True
        )

    async def open(self, address="", **query):
        return await self._awaited(await self.client.get(address, params=query or None))

    async def post(self, address, **form):
        return await self._awaited(await self.client.post(address, data=form))

    async def _awaited(self, response):
        """Follow the pages of progress, as a browser does."""
        while response.status_code == 202:
            await asyncio.sleep(1)
            response = await self.client.get(Page(response).control("Check now")["url"])
        return Page(response)

    async def press(self, page, label, **form):
        control = page.control(label)
        return await (self.post if control["method"] == "post" else self.open)(control["url"], **form)
