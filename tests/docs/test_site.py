"""The manual as a website. Building it is costly, so all tests that need it stand together."""

import html
import json
import re
from pathlib import Path

import pytest
from playwright.async_api import expect
from starlette.applications import Starlette
from starlette.routing import Mount
from starlette.staticfiles import StaticFiles

from acemq.engine.consuming.settling.outcomes import OUTCOMES
from docs import website
from docs.api import SUBJECTS, import_path
from docs.repository_links import added_pages, linked_snippets
from tests.deck.browsing import browser as browser
from tests.deck.browsing import chromium as chromium
from tests.deck.browsing import new_page
from tests.deck.serving import serving
from tests.docs.markdown import DOCS, ROOT, SNIPPETS, leads_somewhere, page


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Built as `make docs` does it: a link that leads nowhere, or a missing snippet, ends the build."""
    folder = tmp_path_factory.mktemp("site")
    website.build(folder)
    return folder


@pytest.mark.full
@pytest.mark.parametrize(
    ("markdown", "nav", "message"),
    [
        ("[a link](missing.md)", ["index.md"], "page does not exist"),
        ("[a link](index.md#missing)", ["index.md"], "anchor does not exist"),
        ("![a picture](assets/missing.svg)", ["index.md"], "image does not exist"),
        ("[a name][acemq.Missing]", ["index.md"], "unresolved autoref"),
        ("::: missing", ["index.md"], "missing"),
        ("::: misdocumented.send", ["index.md"], "'queue' does not appear in the function signature"),
        ("", [], "Add these pages to the nav in docs/zensical.toml: index.md"),
        ("", ["index.md", {"Guides": ["missing.md"]}], "pages that do not exist: missing.md"),
    ],
)
def test_a_mistake_in_a_page_or_in_the_navigation_ends_the_build(markdown, nav, message, tmp_path, monkeypatch, capfd):
    settings = re.sub(r"(?ms)^nav = .*?^]$", f"nav = {json.dumps(nav).replace(':', ' =')}", page("zensical.toml"))
    (tmp_path / "zensical.toml").write_text(settings)
    (tmp_path / "index.md").write_text(f"# Title\n\n{markdown}\n")
    (tmp_path / "misdocumented.py").write_text('def send():\n    """Send.\n\n    Args:\n        queue: Gone.\n    """')
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    for folder in ("assets", "theme"):
        (DOCS / folder).copy_into(tmp_path)
    monkeypatch.setattr(website, "DOCS", tmp_path)
    monkeypatch.setattr(website, "NAMES", [])
    monkeypatch.setattr(website, "added_pages", dict)
    with pytest.raises(website.SiteError) as raised:
        website.build(tmp_path / "site")
    assert message in f"{raised.value} {capfd.readouterr()}"


@pytest.mark.full
def test_the_site_shows_what_is_made_from_the_code(site: Path) -> None:
    shown = _text(site / "reference" / "messages" / "index.html")
    for row in OUTCOMES.values():
        assert row.description.replace("`", "") in shown
        assert row.error_template in shown


@pytest.mark.full
def test_the_site_shows_the_programs_as_they_are_run(site: Path) -> None:
    assert (SNIPPETS / "tutorial/database.py").read_text().strip() in _text(site / "tutorial/outbox/index.html")


@pytest.mark.full
def test_a_linked_program_is_a_page_of_the_site(site):
    assert 'href="../../listings/aws/policy/"' in (site / "transports/aws/index.html").read_text()
    assert (SNIPPETS / "aws/policy.json").read_text().strip() in _text(site / "listings/aws/policy/index.html")


@pytest.mark.full
def test_the_api_reference_shows_signatures_and_hides_internal_members(site: Path) -> None:
    file = site / "reference/api/acemq.Consumer/index.html"
    shown = file.read_text()
    assert 'id="acemq.Consumer.close"' in shown
    assert "Duration | None" in _text(file)
    assert 'acemq.Consumer.workers_ended"' not in shown
    assert "make_transport" not in _text(site / "reference/api/acemq.Connection/index.html")
    assert "CONTRACT.md" not in shown
    assert re.search(r"\bApp\(\s*url", _text(site / "reference/api/acemq.App/index.html"))


@pytest.mark.full
def test_each_name_has_a_page_to_which_the_alphabet_leads(site):
    alphabet = (site / "reference/index.html").read_text()
    for path in map(import_path, " ".join(SUBJECTS.values()).split()):
        assert f'href="api/{path}/#{path}"' in alphabet
        assert (site / "reference/api" / path / "index.html").is_file()


def test_the_site_has_the_colours_of_the_deck():
    deck = (ROOT / "acemq/deck/static/deck.css").read_text()
    colours = re.findall(r"^  (--[\w-]+): (#\w+);$", page("assets/site.css"), re.MULTILINE)
    light, dark = dict(colours[: len(colours) // 2]), dict(colours[len(colours) // 2 :])
    assert "--accent" in light
    assert [name for name in light if f"{name}: light-dark({light[name]}, {dark[name]});" not in deck] == []


def test_a_link_to_the_file_of_a_public_name_leads_to_its_page():
    link = "[`Cron`](../../acemq/jobs/cron/occurrences.py)"
    assert website._finished(link, "jobs/schedules.md") == "[`Cron`][acemq.jobs.Cron]"


def test_each_linked_snippet_has_a_page_of_its_own():
    assert len(dict(added_pages())) == len(linked_snippets())


def test_the_site_shows_union_types_without_a_backslash():
    assert website._finished(r"| `Duration \| None` |", "index.md") == "| `Duration | None` |"


@pytest.mark.full
def test_the_page_of_options_leads_to_their_types_and_defaults(site):
    assert 'href="../api/acemq.ConnectOptions/#' in (site / "reference/options/index.html").read_text()
    assert "Longest wait of a publish. Default: 10 s." in _text(site / "reference/api/acemq.ConnectOptions/index.html")


@pytest.mark.full
def test_the_site_holds_no_sources_of_ours(site: Path) -> None:
    assert not list(site.rglob("*.py"))
    assert not (site / "snippets").exists()
    assert not (site / "screens").exists()


@pytest.mark.full
def test_the_site_shows_the_remedy_of_an_error(site) -> None:
    assert "Start more workers, or enqueue later." in _text(site / "reference" / "errors" / "index.html")


@pytest.mark.full
def test_the_site_gives_the_path_of_a_file_that_it_lacks(site):
    assert "The report (benches/REPORT.md)" in _text(site / "reference/benchmarks/index.html")


SUBJECTS_OF_PAGES = {
    "PartitionCountError": "reference/errors/",
    "outbox": "patterns/outbox/",
    "retry policy": "guide/retries/",
    "dead letters": "guide/retries/",
    "RetryPolicy": "reference/api/acemq.RetryPolicy/",
    "acemq.RetryPolicy": "reference/api/acemq.RetryPolicy/",
    "delay a message": "patterns/delayed-messages/",
    "how to connect to rabbitmq": "guide/connecting/",
    "rights of the rabbitmq user": "operations/security/#rights",
    "transactional outbox": "patterns/outbox/",
    "dual write": "patterns/outbox/",
    "deduplication": "patterns/idempotency/",
    "inbox pattern": "patterns/idempotency/",
    "exactly once": "start/how-it-works/",
    "poison message": "guide/retries/",
    "backoff": "guide/retries/",
    "jitter": "guide/retries/",
    "DLQ": "guide/retries/",
    "nack": "guide/consuming/",
    "backpressure": "guide/consuming/",
    "message ordering": "patterns/ordered/",
    "rebalance": "patterns/ordered/",
    "head-of-line blocking": "patterns/held-keys/",
    "pub/sub": "patterns/commands-and-events/",
    "fan-out": "patterns/commands-and-events/",
    "RPC": "patterns/request-reply/",
    "scatter-gather": "patterns/recipes/",
    "serialization": "guide/publishing/",
    "middleware": "guide/interceptors/",
    "durable execution": "jobs/results/",
    "compensation": "jobs/sagas/",
    "cron": "jobs/schedules/",
    "periodic tasks": "jobs/schedules/",
    "circuit breaker": "jobs/operating/",
    "graceful shutdown": "operations/deployment/",
    "tracing": "operations/monitoring/",
    "schema evolution": "operations/changing/",
    "throttling": "jobs/limits/",
    "mutex": "jobs/order/",
    "message TTL": "guide/retries/",
    "debouncing": "jobs/guide/",
    "upgrade": "operations/upgrading/",
    # A rare word counts more than a common one in a heading.
    "consumer prefetch": "guide/consuming/",
    "message settlement": "guide/consuming/",
    # A whole name counts more than a word that many names have.
    "soft time limit": "jobs/processes/",
    "network partition": "transports/rabbitmq/",
    # Other forms of a word
    "deduplicator": "patterns/idempotency/",
    "throttled": "jobs/limits/",
    "serialisation": "guide/publishing/",
    # Guides come before the API, and before the pages on moving.
    "worker concurrency": "jobs/guide/",
    "Flower": "operations/deck/",
    "thundering herd": "guide/retries/",
    # A misspelt word
    "idempotancy": "patterns/idempotency/",
    # Quoted words keep their endings.
    '"poison messages"': "guide/retries/",
}


@pytest.fixture
async def search(site, browser):
    """A page with its search open. The site lies below a path, as on many hosts."""
    async with serving(Starlette(routes=[Mount("/manual", StaticFiles(directory=site, html=True))])) as address:
        tab = await new_page(browser)
        await tab.goto(f"{address}manual/guide/app/")
        await tab.locator(".md-search__button").click()
        yield tab


@pytest.mark.full
async def test_subjects_find_their_pages(search) -> None:
    found = {query: await _best_place(search, query) for query in SUBJECTS_OF_PAGES}
    assert {query: place for query, place in found.items() if not place.startswith(SUBJECTS_OF_PAGES[query])} == {}


@pytest.mark.full
async def test_the_search_answers_the_last_keystroke_and_lists_more_hits_on_scrolling(search) -> None:
    hits = search.get_by_role("option")
    await search.get_by_role("combobox").press_sequentially("retries and dead letters")
    await expect(hits.first.locator("h2 mark")).to_have_text(["Retries", "dead letters"])
    await hits.nth(9).evaluate("hit => hit.scrollIntoView()")
    await expect(hits.nth(19)).to_be_attached()
    places = await hits.evaluate_all("hits => hits.map(hit => hit.href)")
    assert len(set(places)) == len(places)
    assert [text for text in await hits.all_text_contents() if "<p>" in text] == []


def test_the_other_names_of_the_search_belong_to_sections_that_exist():
    places = website.other_names()
    assert places
    assert [place for place in places if not leads_somewhere(place, DOCS / "index.md")] == []


async def _best_place(search, query: str) -> str:
    field, hits = search.get_by_role("combobox"), search.get_by_role("option")
    await field.clear()
    await expect(hits).to_have_count(0)
    await field.fill(query)
    return (await hits.first.get_attribute("href")).partition("/manual/")[2]


def _text(built: Path) -> str:
    return html.unescape(re.sub(r"<[^>]+>", "", built.read_text()))
