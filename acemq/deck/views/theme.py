"""The choice of the light or the dark theme, which a cookie keeps."""

from urllib.parse import quote

from starlette.responses import Response

from acemq.deck.responses import THEME_COOKIE, THEMES, redirect
from acemq.deck.visit import Visit

KEPT_SECONDS = 365 * 86_400


async def keep(visit: Visit) -> Response:
    response = redirect(visit.request, quote(visit.fields.text("back") or "", safe="/?&=%+").lstrip("/"))
    if (theme := visit.fields.text("theme")) in THEMES:
        # Without a path, the browser takes that of the Deck.
        response.set_cookie(THEME_COOKIE, theme, KEPT_SECONDS, path=None, httponly=True)
    return response
