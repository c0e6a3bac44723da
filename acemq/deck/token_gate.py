"""The access of `acemq deck`: a token, by a link or a form, is exchanged for a signed cookie."""

import hmac
import math
import secrets
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import NamedTuple
from urllib.parse import quote, unquote, urlencode

from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import ASGIApp, Receive, Scope, Send

from acemq.core.clock import SYSTEM, Clock, sleep
from acemq.deck.access import OWN_SESSION, Operator, log, read_form, read_query
from acemq.deck.addresses import path_of
from acemq.deck.responses import STATIC_FILES, redirect, render
from acemq.deck.routes import has_page
from acemq.errors import ConfigurationError

SESSION = timedelta(hours=8)
GUESS_SECONDS = 1.0
WARY_SECONDS = 60.0
"""Each attempt is delayed during this time after a wrong token."""
SIGN_IN = "sign-in"
SIGN_OUT = "sign-out"


class _DeckSession(NamedTuple):
    name: str
    end: int
    signature: str


class TokenGate:
    """Lets operators who have the token pass. Its `operator_of` is the `authorize` of the Deck behind it.

    Each process with the same token and role accepts the cookie, and a new token ends all sessions. A process knows
    only the sign-outs that it has seen, so it refuses a cookie that was made before its start.
    """

    def __init__(self, token: str, operator: Operator, *, asks: bool, title: str = "", clock: Clock = SYSTEM) -> None:
        """`asks`: a form asks for the token and a name. Otherwise a link signs in `operator`."""
        self._token = _bytes(token)
        self._operator = operator
        self._asks = asks
        self._title = title
        self._clock = clock
        self._began = _microseconds(clock.now())
        self._last_wrong = -math.inf
        self._signed_out: dict[str, int] = {}
        """The signatures of these cookies, with the times at which they expire."""

    def around(self, deck: ASGIApp) -> ASGIApp:
        async def app(scope: Scope, receive: Receive, send: Send) -> None:
            own = await self._respond(Request(scope, receive)) if scope["type"] == "http" else None
            await (own or deck)({**scope, OWN_SESSION: True}, receive, send)

        return app

    async def operator_of(self, request: Request) -> Operator | None:
        session = self._session_of(request)
        return session and Operator(session.name, self._operator.role)

    def _session_of(self, request: Request) -> _DeckSession | None:
        signed, _, signature = request.cookies.get(_cookie_name(request), "").rpartition(".")
        if not hmac.compare_digest(_bytes(signature), _bytes(self._signature(signed))) or signature in self._signed_out:
            return None
        end, unique, name = signed.split(".", 2)
        made = int(unique.partition("-")[2] or 0)
        if made < self._began or self._clock.now().timestamp() >= int(end):
            return None
        return _DeckSession(unquote(name), int(end), signature)

    async def _respond(self, request: Request) -> Response | None:
        """Return `None` for a request that the Deck answers."""
        path = path_of(request)
        try:
            if self._asks and (request.method, path) == ("POST", f"/{SIGN_IN}"):
                return await self._sign_in_by_form(request, dict(await read_form(request)))
            if (request.method, path) == ("POST", f"/{SIGN_OUT}"):
                await read_form(request)  # This refuses a form of another site.
                return self._sign_out(request)
            query = read_query(request)
            here = quote(path.lstrip("/"), errors="replace") + _as_query([p for p in query if p[0] != "token"])
            if not self._asks and (token := dict(query).get("token")) is not None:
                return await self._sign_in_by_link(request, token, here)
        except HTTPException as refusal:
            return self._closed(request, refusal.detail, refusal.status_code)
        except ClientDisconnect:
            return Response(status_code=400)
        if path in STATIC_FILES or await self.operator_of(request):
            return None
        if self._asks:
            returns = path != f"/{SIGN_IN}" if request.method == "GET" else has_page(path)
            return self._form(request, {"next": here if returns else ""})
        return self._closed(request, "Open the link that the command acemq deck has printed.")

    async def _sign_in_by_link(self, request: Request, token: str, to: str) -> Response:
        if await self._is_right(token, request):
            return self._signed_in(request, self._operator, to)
        return self._closed(request, "The token of this link is wrong. Each start of acemq deck prints a new link.")

    async def _sign_in_by_form(self, request: Request, form: Mapping[str, str]) -> Response:
        if not await self._is_right(form.get("token", "").strip(), request):
            return self._form(request, form, token="This is not the token of this Deck.")
        try:
            operator = Operator(form.get("name", "").strip(), self._operator.role)
        except ConfigurationError:
            return self._form(request, form, name="A name has 1 to 128 characters of text.")
        return self._signed_in(request, operator, quote(form.get("next", ""), safe="%/?&=+"))

    async def _is_right(self, token: str, request: Request) -> bool:
        """After a wrong token the right one waits, too: a guesser could otherwise take the wait for the answer.

        No attempt is refused for the guesses of others, as behind a proxy all come from one address.
        """
        is_right = hmac.compare_digest(_bytes(token), self._token)
        now = self._clock.monotonic()
        was_wary = now - self._last_wrong < WARY_SECONDS
        if not is_right:
            self._last_wrong = now
            if not was_wary:
                log.warning("a wrong token has come from %s", request.client.host if request.client else "a client")
        if was_wary or not is_right:
            await sleep(self._clock, GUESS_SECONDS)
        return is_right

    def _signed_in(self, request: Request, operator: Operator, to: str) -> Response:
        end = int((self._clock.now() + SESSION).timestamp())
        made = max(_microseconds(self._clock.now()), self._began)  # The clock may have been set back.
        # The random part tells this session from one that has signed out at the same time.
        signed = f"{end}.{secrets.token_hex(8)}-{made}.{quote(operator.name, safe='')}"
        response = redirect(request, to)
        response.set_cookie(
            _cookie_name(request),
            f"{signed}.{self._signature(signed)}",
            max_age=int(SESSION.total_seconds()),
            secure=_is_https(request),
            httponly=True,
            samesite="lax",
        )
        return response

    def _sign_out(self, request: Request) -> Response:
        if (session := self._session_of(request)) is not None:
            now = self._clock.now().timestamp()
            self._signed_out = {signature: end for signature, end in self._signed_out.items() if now < end}
            self._signed_out[session.signature] = session.end
        response = redirect(request)
        response.delete_cookie(_cookie_name(request), secure=_is_https(request), httponly=True)
        return response

    def _signature(self, text: str) -> str:
        return hmac.new(self._token, _bytes(f"acemq deck role {self._operator.role} {text}"), "sha256").hexdigest()

    def _form(self, request: Request, given: Mapping[str, str], **errors: str) -> Response:
        name = given.get("name", "")
        to = given.get("next", "")
        return render(request, "sign_in.html", 403, title=self._title, name=name, next=to, errors=errors)

    def _closed(self, request: Request, reason: str, status: int = 403) -> Response:
        return render(request, "closed.html", status, title=self._title, reason=reason)


def _cookie_name(request: Request) -> str:
    """A browser shares its cookies among all ports of a host, so two Decks need two names."""
    port = request.headers.get("host", "").rpartition(":")[2]
    return f"acemq_deck_{port}" if port.isascii() and port.isdecimal() else "acemq_deck"


def _is_https(request: Request) -> bool:
    """Behind a proxy that ends TLS, only headers tell. A client that forges them changes only its own cookie."""
    headers = request.headers
    told = (request.scope["scheme"], headers.get("x-forwarded-proto", ""), headers.get("origin", ""))
    return any(each.startswith("https") for each in told)


def _microseconds(at: datetime) -> int:
    return int(at.timestamp() * 1_000_000)


def _as_query(fields: list[tuple[str, str]]) -> str:
    return f"?{urlencode(fields)}" if fields else ""


def _bytes(text: str) -> bytes:
    return text.encode(errors="surrogateescape")
