from typing import TypeVar

_View = TypeVar("_View")

def csrf_exempt(view_func: _View) -> _View: ...
