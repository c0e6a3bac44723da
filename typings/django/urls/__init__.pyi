from collections.abc import Callable, Sequence
from typing import Any

class URLPattern:
    callback: Callable[..., Any]

def path(route: str, view: Callable[..., object], *, name: str | None = None) -> URLPattern: ...
def reverse(viewname: str, *, args: Sequence[str], current_app: str) -> str: ...
