from collections.abc import Mapping
from http.cookies import SimpleCookie
from typing import Any

class Http404(Exception): ...

class QueryDict(dict[str, str]):
    def getlist(self, key: str) -> list[str]: ...

class HttpRequest:
    GET: QueryDict
    POST: QueryDict
    META: dict[str, Any]
    body: bytes
    headers: Mapping[str, str]
    method: str | None
    path: str
    scheme: str | None
    current_app: str
    user: Any
    def get_full_path(self) -> str: ...
    def get_host(self) -> str: ...

class HttpResponse:
    cookies: SimpleCookie
    def __init__(self, content: bytes = b"", *, status: int | None = None) -> None: ...
    def __setitem__(self, header: str, value: str) -> None: ...

class HttpResponseRedirect(HttpResponse):
    def __init__(self, redirect_to: str) -> None: ...
