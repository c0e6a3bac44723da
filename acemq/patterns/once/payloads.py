"""Gives a repeated run the payload that the first one got, which the function may have changed."""

import pickle
from collections.abc import Awaitable, Callable
from contextlib import suppress
from copy import deepcopy
from functools import partial
from typing import Any

from acemq.core.message import Message
from acemq.engine.consuming import AtomicHandler, HandlerCall, atomic_handler_for
from acemq.patterns.once.place import Place

type Restore = Callable[[], Awaitable[bool]]
"""Gives the message an untouched payload, and returns whether that has worked."""


def payload_restorer(
    once: AtomicHandler, message: Message[Any], place: Place, running: HandlerCall | None
) -> Restore | None:
    """Call this before the first run. `None`: the payload cannot be restored.

    Decoding the body again costs nothing in advance. But it would lose the changes of an interceptor or a wrapper.
    """
    if running is not None and atomic_handler_for(running.handler, message) is once and (decoder := running.decoder()):
        return lambda: place.await_on_loop(decoder.decode_again(message))
    copy = _snapshot(message.payload)
    return None if copy is None else partial(_fill, message, copy)


def _snapshot(payload: object) -> Callable[[], object] | None:
    """Return a function that gives copies of the payload as it is now. A pickle takes far less time than `deepcopy`."""
    try:
        return partial(pickle.loads, pickle.dumps(payload))
    except Exception:
        with suppress(Exception):
            return partial(deepcopy, deepcopy(payload))
    return None


async def _fill(message: Message[Any], copy: Callable[[], object]) -> bool:
    try:
        message.fill(copy())
    except Exception:
        return False
    return True
