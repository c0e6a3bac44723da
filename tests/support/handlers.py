"""Handlers, steps and tasks for tests in which their work does not matter."""


async def ignore(message):
    pass


async def double(number: int) -> int:
    return 2 * number


async def nothing():
    pass
