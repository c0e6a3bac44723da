"""Pages, redirects and static files, each with the headers that protect it."""

from datetime import UTC, datetime
from functools import cache
from importlib.resources import files
from typing import cast

import jinja2
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response

from acemq.deck import formats
from acemq.deck.addresses import address, packed, path_of, root_of
from acemq.deck.next_steps import command_of
from acemq.jobs.formats.step_failures import is_step_retrying
from acemq.jobs.tasks.telemetry import error_line
from acemq.ops import facts
from acemq.ops.base.wording import counted, offset
from acemq.ops.jobs.job_search import arguments_text
from acemq.ops.jobs.workflows import unfinished_children
from acemq.ops.messages.excerpts import format_body
from acemq.ops.processes.partition_load import busiest_key, handler_time
from acemq.ops.processes.stopped_messages import AS_SENT_TEXT, UNREAD_BODY_TEXT

HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
    "Referrer-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
}
STATIC_FILES = {
    "/static/deck.css": "text/css",
    "/static/deck.js": "text/javascript",
    "/static/icon.svg": "image/svg+xml",
}
"""They need no operator: the page that refuses a request has styles, too."""
THEME_COOKIE = "acemq_deck_theme"
THEMES = ("system", "light", "dark")

_templates = jinja2.Environment(
    loader=jinja2.PackageLoader("acemq.deck"),
    autoescape=True,
    finalize=formats.visible,
    undefined=jinja2.StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
    auto_reload=False,
)
cast("dict[str, object]", _templates.filters).update(
    arguments_text=arguments_text,
    as_json=formats.as_json,
    busiest_key=busiest_key,
    command=command_of,
    counted=counted,
    cut=formats.cut,
    cut_error=formats.cut_error,
    error_line=error_line,
    format_body=format_body,
    handler_time=handler_time,
    is_step_retrying=is_step_retrying,
    job_facts=facts.job_facts,
    cause_of_hold=facts.cause_of_hold,
    number=formats.number,
    offset=offset,
    packed=packed,
    prose=formats.prose,
    purpose=facts.purpose_of,
    rate=formats.rate,
    record_facts=facts.record_facts,
    sentence=formats.sentence,
    short_id=formats.short_id,
    span=formats.span,
    unfinished_children=unfinished_children,
    with_code=formats.with_code,
)


def render(request: Request, template: str, status: int = 200, /, **values: object) -> Response:
    """Return a page. A template that extends `bare.html` needs only `title`, which is that of the Deck."""
    root = root_of(request)
    now = datetime.now(UTC)
    theme = request.cookies.get(THEME_COOKIE)

    def link(*parts: object, **query: object) -> str:
        return root + address(*parts, **query)

    def time(at: datetime | None) -> str:
        return formats.moment(at, now)

    text = _templates.get_template(template).render(
        {"root": root, "link": link, "time": time, "countdown": formats.countdown, "now": now},
        as_sent_text=AS_SENT_TEXT,
        unread_body_text=UNREAD_BODY_TEXT,
        is_sent_form=request.method == "POST" and path_of(request).startswith("/acts/"),
        theme=theme if theme in THEMES else "system",
        **values,
    )
    return HTMLResponse(text, status, HEADERS)


def redirect(request: Request, to: str = "") -> Response:
    """`to` is an address below the root."""
    return Response(status_code=303, headers={**HEADERS, "Location": root_of(request) + to})


def static_file(path: str) -> Response:
    return Response(_content(path), media_type=STATIC_FILES[path], headers=HEADERS)


@cache
def _content(path: str) -> bytes:
    return files("acemq.deck").joinpath(path.lstrip("/")).read_bytes()
