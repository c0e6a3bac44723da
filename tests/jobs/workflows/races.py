"""The ways to give a task some seconds without cancelling it. Each returns whether the task was in time."""

import asyncio


def slow_step(job, seconds, name="check"):
    return asyncio.create_task(job.step(name, asyncio.sleep, seconds))


def response_after(seconds):
    """Unlike a sleep, this gets no note."""
    response = asyncio.Future()
    asyncio.get_running_loop().call_later(seconds, response.set_result, "from a server")
    return response


async def by_wait(task, seconds):
    done, _ = await asyncio.wait([task], timeout=seconds)
    return bool(done)


async def by_as_completed(task, seconds):
    return await _is_in_time(next(iter(asyncio.as_completed([task], timeout=seconds))))


async def by_shield(task, seconds):
    return await _is_in_time(asyncio.wait_for(asyncio.shield(task), seconds))


async def by_sibling(task, seconds):
    return await asyncio.create_task(by_shield(task, seconds))


async def by_rival(task, seconds):
    rival = asyncio.create_task(asyncio.sleep(seconds))
    done, _ = await asyncio.wait([task, rival], return_when=asyncio.FIRST_COMPLETED)
    rival.cancel()
    return rival not in done


async def by_looking(task, seconds):
    await asyncio.sleep(seconds)
    return task.done()


async def _is_in_time(call):
    try:
        await call
    except TimeoutError:
        return False
    return True


RACES = (by_wait, by_as_completed, by_shield, by_sibling, by_rival, by_looking)
