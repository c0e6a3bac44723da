"""A saga of four steps, whose calls a test can watch and disturb."""

import asyncio
from dataclasses import dataclass
from functools import partial

from acemq import Saga
from acemq.jobs import current_job
from tests.support.payloads import Order


@dataclass
class Receipt:
    step: str


class Shop:
    """`troubles` has, by call, what its next calls do: raise an error, or await a function. Undoing `a` is `-a`."""

    def __init__(self):
        self.calls, self.keys, self.troubles = [], [], {}

    def saga(self, steps="abcd", **of_undo):
        saga = Saga("place", Order)
        for name in steps:
            saga = saga.step(name, partial(self._do, name)).undo(self._undo, **of_undo)
        return saga

    def hang_at(self, call):
        """Return an event that is set once the call hangs, and one that lets it return."""
        reached, released = asyncio.Event(), asyncio.Event()

        async def hang():
            reached.set()
            await released.wait()

        self.troubles[call] = [hang]
        return reached, released

    async def _do(self, name: str, order: Order) -> Receipt:
        assert order == Order("o-1")
        order.id = "changed"
        await self._call(name)
        return Receipt(name)

    async def _undo(self, order: Order, receipt: Receipt) -> None:
        assert order == Order("o-1")
        await self._call(f"-{receipt.step}")

    async def _call(self, call):
        self.calls.append(call)
        self.keys.append(current_job().step_key)
        if self.troubles.get(call):
            if isinstance(trouble := self.troubles[call].pop(0), BaseException):
                raise trouble
            await trouble()

    def __str__(self):
        return " ".join(self.calls)
