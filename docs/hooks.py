"""Hooks of mkdocs, which add what only the site shows.

A mark such as `<!-- site: command-list -->` becomes that table of `docs.tables`. Each name of the API gets a page with
its signature and docstrings, except for the errors, which share one. The search gets the glossary's other names
of each guide.
"""

import json
import re
from pathlib import Path
from typing import Any

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

from docs.api import ROOT, import_path
from docs.api_pages import NAMES, alphabet, page_of, with_pages_of_names
from docs.repository_links import added_pages, with_links_of_the_site
from docs.tables import TABLES

INTERNAL = {
    "Batch": "settle end",
    "Codecs": "is_async are_builtin names_records names_protobuf encrypts write write_async reader_of unwrapper_of",
    "Connection": "make_transport",
    "Consumer": "halts stage handler queues fetched_at stuck settler idempotency_guard handler_task_name "
    "halted orphaned_handlers running_tasks is_prefetch_exhausted start within workers_ended exclude_current_task "
    "wait_for_others waits hold_handlers_until held_reading registry_problem",
    "DbIdempotencyStore": "read_claims check_same purge_source upgrade_on",
    "DbOffsetStore": "upgrade_on",
    "DbSchemaRegistry": "upgrade_on",
    "DbOutboxStore": "upgrade_on check_same body_of body_of_sync add_on position_of position_after position_before "
    "find_linked",
    "Draft": "given delay written_headers differs_from complete options options_without_envelope",
    "Jobs": "of add_health_to",
    "Task": "kept result_codec hiding report",
    "Message": "delivery listeners plain_hashes sentry_scope is_over fill came_from",
    "Opening": "drop",
    "Ordered": "connection name payload count key failure attempts delay share moves_keys policy "
    "sets_attempts codecs is_external",
    "Outbox": "encode_hop",
    "Pipeline": "check_steps",
    "PulledMessage": "fetch",
    "MessageStream": "halts halted stage fetched_at start within",
    "Replay": "connection queue target filters hold keep_attempts rate deadline progress progress_every together",
    "Responder": "stage",
    "RunningPipeline": "open_steps",
    "Routes": "commands events types",
    "Scheduler": "opening",
    "Topology": "in_lanes spelled_out",
    "Worker": "open within",
}
"""Members without an underscore that only acemq itself uses."""

WITH_BASES = {"Consumer", "DbIdempotencyStore", "DbOffsetStore", "DbOutboxStore", "DbSchemaRegistry", "MessageStream"}
"""Classes whose members are partly those of a base class that is not public."""

MADE_BY_PROGRAMS = re.compile(r"App|Jobs|Keyring|deck\.Deck|[\w.]+(Store|Codec|Registry|Harness)")
"""Classes whose constructor the site shows. acemq creates most other objects itself."""

MARK = re.compile(r"^<!-- site: (\S+) -->$", re.MULTILINE)
CELL = re.compile(r"<td.*?</td>")
SOURCE = re.compile(r"\[`([\w.]+)`\]\(\S+?\.py\)")
FIRST_NAME = re.compile(r"\[`(\w+)`\]\(\S+?\.py\) \| `(acemq[\w.]*)`")
"""A name and its module on the first page of the reference. The site links it to its signature."""
OTHER_NAMES = re.compile(r"^\| ([^|]+) \| \[[^|]+\]\(\.\./(\S+?)(?:/index)?\.md(#\S+)?\) \|$", re.MULTILINE)
"""A row of "Other names" in the glossary: the names, the page and its section."""


def on_config(config: MkDocsConfig) -> None:
    config.nav = with_pages_of_names(config.nav or [])


def on_files(files: Files, config: MkDocsConfig) -> None:
    of_names = ((page_of(name), _details(name, has_own_page=True)) for name in NAMES)
    mark = ("assets/icon.svg", (ROOT / "acemq/deck/static/icon.svg").read_text())
    for name, text in (*of_names, *added_pages(), mark):
        files.append(File.generated(config, name, content=text))


def on_page_markdown(markdown: str, page: Page, **_: Any) -> str:
    markdown = FIRST_NAME.sub(r"[`\1`][\2.\1] | `\2`", markdown)
    return MARK.sub(_table, with_links_of_the_site(markdown, page.file.src_uri))


def on_page_content(html: str, **_: Any) -> str:
    """Leave out what docstrings say of the contract, which the site does not have."""
    html = CELL.sub(lambda cell: cell[0].replace(r"\|", "|"), html)  # only GitHub needs this escape within code
    return re.sub(r" \(fixtures/wire/CONTRACT\.md[^)]*\)", "", html)


def on_post_build(config: MkDocsConfig) -> None:
    """Let the search find each guide by its other names, which it shows as the tags of a result."""
    file = Path(config.site_dir, "search/search_index.json")
    index = json.loads(file.read_text(encoding="utf-8"))
    entries = {entry["location"]: entry for entry in index["docs"]}
    glossary = (ROOT / "docs/reference/glossary.md").read_text(encoding="utf-8")
    for names, page, section in OTHER_NAMES.findall(glossary):
        entries[f"{page}/{section}"]["tags"] = names.split(", ")
    # The tables of these names would be a hit for nearly every query.
    index["docs"] = [entry for place, entry in entries.items() if not place.startswith("reference/glossary/#")]
    file.write_text(json.dumps(index), encoding="utf-8")


def _table(mark: re.Match[str]) -> str:
    if mark[1] == "alphabet":
        return alphabet()
    table = TABLES[mark[1]]()
    linked = SOURCE.sub(lambda found: f"[`{found[1]}`][{import_path(found[1])}]", table)
    without_page = [name for name in SOURCE.findall(table) if name not in NAMES]
    return "\n\n".join((linked, *map(_details, without_page)))


def _details(name: str, *, has_own_page: bool = False) -> str:
    """The directive of mkdocstrings that shows a name."""
    members = INTERNAL.get(name, "").split()
    options: dict[str, object] = {"filters": ["!^_", *(f"!^{member}$" for member in members)]}
    if name in WITH_BASES:
        options["inherited_members"] = True
    if MADE_BY_PROGRAMS.fullmatch(name):
        options["merge_init_into_class"] = True
    if has_own_page:
        options |= {"heading_level": 1, "summary": {"functions": True}}
    return f"::: {import_path(name)}\n    options: {json.dumps(options)}"
