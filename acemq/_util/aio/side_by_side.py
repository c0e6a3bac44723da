"""A loop whose turns overlap, for work that mostly waits for a server."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from acemq._util.aio.cancellation import wait_until_done


async def side_by_side[T, R](do: Callable[[T], Awaitable[R]], items: Sequence[T], *, most: int) -> list[R]:
    """Call `do` for each item, with at most `most` calls at once. Return the results in the order of the items.

    It fails as a loop would: no call begins after a failure, and the error is that of the first item that has failed.
    All calls have ended when it returns or raises.
    """
    if len(items) <= 1:
        return [await do(item) for item in items]
    calls: list[asyncio.Future[R]] = []
    running = set[asyncio.Future[R]]()
    try:
        for item in items:
            if len(running) == most:
                ended, running = await asyncio.wait(running, return_when="FIRST_COMPLETED")
                if any(call.cancelled() or call.exception() for call in ended):
                    break
            call: asyncio.Future[R] = asyncio.ensure_future(do(item))
            calls.append(call)
            running.add(call)
        await asyncio.wait(calls)
    finally:
        for call in calls:
            call.cancel()
        await wait_until_done(asyncio.gather(*calls, return_exceptions=True))
    return [call.result() for call in calls]
