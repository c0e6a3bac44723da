"""Writes commands for the reader's shell: PowerShell on Windows, and a POSIX shell elsewhere."""

import re
import shlex
import sys


def quote(word: str) -> str:
    if sys.platform != "win32":
        return shlex.quote(word)
    return word if re.fullmatch(r"[\w.:\\-]+", word) else _as_text(word)


def program(path: str) -> str:
    quoted = quote(path)
    # PowerShell would only print a quoted path.
    return f"& {quoted}" if sys.platform == "win32" and quoted != path else quoted


def export(name: str, value: str) -> str:
    return f"$env:{name} = {_as_text(value)}" if sys.platform == "win32" else f"export {name}={quote(value)}"


def _as_text(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"
