"""Builds the manual as a website in `site/`.

Zensical runs no hooks. So this program writes the finished Markdown into a build folder, and runs Zensical there.
A mark such as `<!-- site: command-list -->` becomes that table of `docs.tables`. Each name of the API gets a page with
its signature and docstrings, except for the errors, which share one. The search gets the other names of each
guide from `other_names.toml`.
"""

import html
import json
import re
import shutil
import subprocess
import sys
import tomllib
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

from docs.api import ROOT, import_path
from docs.api_pages import NAMES, Nav, alphabet, page_of, with_pages_of_names
from docs.repository_links import added_pages, with_links_of_the_site
from docs.tables import TABLES
from docs.update import DOCS

INTERNAL = {
    "Batch": "settle end",
    "Codecs": "is_async are_builtin names_records names_protobuf encrypts write write_async reader_of unwrapper_of",
    "Connection": "make_transport",
    "Consumer": "halts stage handler queues fetched_at stuck settler idempotency_guard handler_task_name "
    "halted orphaned_handlers running_tasks is_prefetch_exhausted start within workers_ended exclude_current_task "
    "wait_for_others waits hold_handlers_until held_reading registry_problem",
    "DbIdempotencyStore": "read_claims check_same upgrade_on original_methods claim_message claim_request "
    "claim_request_sync claim_new_on refuse refuse_on purges_due_after purge_routinely is_too_old "
    "sees_purges_in_transaction "
    "is_too_old_on",
    "DbOffsetStore": "upgrade_on",
    "DbSchemaRegistry": "upgrade_on",
    "DbOutboxStore": "listen_here own_relays "
    "upgrade_on check_same body_of body_of_sync add_on position_of position_after position_before "
    "find_linked add_retired add_retired_sync",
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
TABLE_ROW = re.compile(r"^\|.*", re.MULTILINE)
CODE = re.compile(r"`[^`]+`")
CONTRACT = re.compile(r" \(fixtures/wire/CONTRACT\.md[^)]*\)")
SOURCE = re.compile(r"\[`([\w.]+)`\]\(\S+?\.py\)")
FIRST_NAME = re.compile(r"\[`(\w+)`\]\(\S+?\.py\) \| `(acemq[\w.]*)`")
"""A name and its module in a table of the reference. The site links it to its signature."""
PAGE_ENDING = re.compile(r"(?:/index)?\.md")
API_WARNING = re.compile(r"^(griffe|mkdocstrings\w*): ", re.MULTILINE)
"""A warning about a signature or a docstring. Zensical prints it, but ends with 0 even in strict mode."""


class SiteError(Exception):
    """A mistake in the pages or in their navigation."""


def build(site: Path) -> None:
    """Build the site, and replace the folder `site` with it."""
    # Each build has a new folder, because Zensical's cache would not notice a changed docstring.
    with TemporaryDirectory() as name:
        folder = Path(name)
        settings = _write_settings(folder)
        _write_pages(folder / "docs")
        _run_zensical(settings)
        _finish_search_index(folder / "site/search.json")
        _remove_contract_references(folder / "site")
        shutil.rmtree(site, ignore_errors=True)
        shutil.copytree(folder / "site", site)


def _write_settings(folder: Path) -> Path:
    settings = tomllib.loads((DOCS / "zensical.toml").read_text())["project"]
    check_nav(settings["nav"])
    settings["nav"] = with_pages_of_names(settings["nav"])
    settings["theme"]["custom_dir"] = str(DOCS / "theme")
    settings["plugins"]["mkdocstrings"]["handlers"]["python"]["paths"] = [str(ROOT)]
    # The standard library writes no TOML. Zensical also reads YAML, which includes JSON.
    file = folder / "zensical.yml"
    file.write_text(json.dumps(settings))
    return file


def check_nav(nav: Nav) -> None:
    """Raise `SiteError` unless the navigation lists exactly the pages of `docs/`. Zensical does not check this."""
    listed, written = set(_pages_in(nav)), set(_written_pages())
    if unlisted := written - listed:
        raise SiteError(f"Add these pages to the nav in docs/zensical.toml: {', '.join(sorted(unlisted))}")
    if missing := listed - written:
        raise SiteError(f"The nav in docs/zensical.toml lists pages that do not exist: {', '.join(sorted(missing))}")


def _pages_in(nav: Nav) -> Iterator[str]:
    for entry in nav:
        for target in entry.values() if isinstance(entry, dict) else [entry]:
            yield from [target] if isinstance(target, str) else _pages_in(target)


def _written_pages() -> list[str]:
    return [page.relative_to(DOCS).as_posix() for page in DOCS.rglob("*.md")]


def _write_pages(folder: Path) -> None:
    shutil.copytree(DOCS / "assets", folder / "assets")
    shutil.copy(ROOT / "acemq/deck/static/icon.svg", folder / "assets")
    pages = {page: _finished((DOCS / page).read_text(), page) for page in _written_pages()}
    pages |= {page_of(name): _details(name, has_own_page=True) for name in NAMES}
    pages |= added_pages()
    for page, markdown in pages.items():
        file = folder / page
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(markdown)


def _finished(markdown: str, page: str) -> str:
    markdown = FIRST_NAME.sub(r"[`\1`][\2.\1] | `\2`", markdown)
    markdown = SOURCE.sub(_link_to_api, markdown)
    markdown = MARK.sub(_table, with_links_of_the_site(markdown, page))
    return TABLE_ROW.sub(_with_plain_bars, markdown)


def _link_to_api(link: re.Match[str]) -> str:
    """In the repository, a public name links to its file. The site has a page for it."""
    name = next((each for each in NAMES if link[1] in (each, each.rpartition(".")[2])), None)
    return f"[`{link[1]}`][{import_path(name)}]" if name else link[0]


def _with_plain_bars(row: re.Match[str]) -> str:
    """Only GitHub needs a backslash before a bar within code. The site would show the backslash."""
    return CODE.sub(lambda code: code[0].replace(r"\|", "|"), row[0])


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


def _run_zensical(settings: Path) -> None:
    command = [sys.executable, "-m", "zensical", "build", "--strict", "--config-file", settings]
    done = subprocess.run(command, stderr=subprocess.PIPE, text=True, check=False)
    sys.stderr.write(done.stderr)
    if done.returncode or API_WARNING.search(done.stderr):
        raise SiteError("Zensical found the problems above.")


def _finish_search_index(file: Path) -> None:
    """Let the search find each guide by its other names. `assets/search.js` ranks them like its heading."""
    index = json.loads(file.read_text())
    sections = {section["location"]: section for section in index["items"]}
    for place, names in other_names().items():
        section = sections[PAGE_ENDING.sub("/", place)]
        section["names"] = names
        # Zensical searches in the text. Its tags are only filters.
        section["text"] += f"<p>Other names: {html.escape(', '.join(names), quote=False)}</p>"
    # The page of a name begins with an empty section, which would be a second hit beside the one for its heading.
    for name in NAMES:
        del sections[f"{page_of(name).removesuffix('.md')}/"]
    index["items"] = list(sections.values())
    file.write_text(json.dumps(index))


def other_names() -> dict[str, list[str]]:
    """Return the synonyms of pages and sections, by places such as `guide/app.md#run-it`."""
    return tomllib.loads((DOCS / "other_names.toml").read_text())


def _remove_contract_references(site: Path) -> None:
    """Leave out what docstrings say of the contract, which the site does not have."""
    for file in (site / "search.json", *site.rglob("*.html")):
        file.write_text(CONTRACT.sub("", file.read_text()))


def main() -> None:
    ArgumentParser(
        "python -m docs.website", description=__doc__, formatter_class=RawDescriptionHelpFormatter
    ).parse_args()
    try:
        build(ROOT / "site")
    except SiteError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
