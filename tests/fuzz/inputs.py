"""What the targets share to turn bytes into the arguments of a parser."""

import asyncio
from contextlib import AsyncExitStack, closing, contextmanager

SEPARATOR = "\x1e"


def texts(data, count):
    """Split an input into so many texts. Bytes that are not UTF-8 become surrogates, as in `os.environ`."""
    found = data.decode(errors="surrogateescape").split(SEPARATOR, count - 1)
    return found + [""] * (count - len(found))


def joined(*parts):
    """Return the input that `texts` splits into these parts."""
    return SEPARATOR.join(parts).encode()


@contextmanager
def on_own_loop(checker):
    """Turn an async context manager that yields an async check into what the runner needs."""
    with closing(asyncio.new_event_loop()) as loop:
        stack = AsyncExitStack()
        check = loop.run_until_complete(stack.enter_async_context(checker))
        try:
            yield lambda data: loop.run_until_complete(check(data))
        finally:
            loop.run_until_complete(stack.aclose())
