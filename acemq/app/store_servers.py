"""Lets a store that connects at its first call refuse its server at the start, before a deploy has replaced all."""

import asyncio
from collections.abc import Iterable
from typing import Protocol

from acemq._util.inspection import implements
from acemq.errors import ConfigurationError


class _ChecksServer(Protocol):
    async def check_server(self) -> None: ...


async def refuse_unsuitable_servers(stores: Iterable[object], seconds: float) -> None:
    """A server that is down or silent refuses nothing, as messages wait for it."""
    checking = {id(each): each for each in stores if implements(each, _ChecksServer)}
    checks = [asyncio.wait_for(each.check_server(), seconds) for each in checking.values()]
    for outcome in await asyncio.gather(*checks, return_exceptions=True):
        if isinstance(outcome, ConfigurationError):
            raise outcome
