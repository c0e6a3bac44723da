"""Gives one message to a handler under `once`, without a consumer."""

import asyncio
from inspect import iscoroutinefunction

from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import App
from acemq.engine.consuming import adapt_handler
from acemq.jobs import BlockingJobs
from acemq.testing import message
from tests.support.waiting import LIMIT


async def handle(shop, kind, work, answer=None):
    """Deliver a message to a handler that calls `work` with `BlockingJobs`. An `async` one does so in a thread."""
    plain = BlockingJobs(shop.jobs)

    async def move(label: str, session: AsyncSession = shop.session):
        await asyncio.to_thread(work, plain)
        return answer

    def move_plain(label: str, session: Session = shop.plain_session):
        work(plain)
        return answer

    await deliver(shop, move if kind == "async" else move_plain)


async def deliver(shop, function):
    """Without a consumer, a plain handler has an event loop of its own, which cannot use the asynchronous engine."""
    app = shop.app if iscoroutinefunction(function) else App(database=shop.plain_engine)
    handler = adapt_handler(app.once()(function), str)
    async with asyncio.timeout(LIMIT.total_seconds()):
        answer = await (
            handler(message("a")) if iscoroutinefunction(function) else asyncio.to_thread(handler, message("a"))
        )
    # A harness applies the commit of a thread in the loop, and to_thread does not yield if its call has ended already.
    await asyncio.sleep(0)
    return answer
