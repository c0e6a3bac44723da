from collections.abc import Mapping
from http.cookies import SimpleCookie
from typing import Any

class Http404(Exception): ...

class HttpRequest:
    META: dict[str, Any]
    body: bytes
    headers: Mapping[str, str]
    method: str | None
    path: str
    scheme: str | None
    def get_host(self) -> str: ...

class HttpResponse:
    cookies: SimpleCookie
    def __init__(self, content: bytes = b"", *, status: int | None = None) -> None: ...
    def __setitem__(self, header: str, value: str) -> None: ...
