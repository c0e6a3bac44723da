"""Lua scripts that the transport and the stores run on a Redis server."""

from hashlib import sha1
from importlib.resources import files


class LuaScript:
    """Source of a script, and the digest by which Redis knows it."""

    def __init__(self, source: str) -> None:
        self.source = source.encode()
        self.digest = sha1(self.source, usedforsecurity=False).hexdigest().encode()

    @classmethod
    def read(cls, package: str, *paths: str) -> LuaScript:
        """Join files of a package to one script. A script cannot import, so files of shared functions come first."""
        return cls("\n".join(files(package).joinpath(path).read_text("utf-8") for path in paths))
