"""The Lua scripts. Each file in `lua/` describes its arguments and its result."""

import asyncio
import random

from acemq._drivers.redis import LuaScript
from acemq.core.transport import TimedOut


def _script(*names: str) -> LuaScript:
    return LuaScript.read("acemq.transports.redis", *(f"lua/{name}.lua" for name in ("shared", *names)))


PUBLISH = _script("publish")
FETCH = _script("queue", "fetch_one", "queue_functions", "fetch")
SETTLE = _script("queue", "queue_functions", "settle")
KEEP_ACTIVE = _script("queue", "keep_active")
INSPECT = _script("queue", "queue_functions", "inspect")
PURGE = _script("queue", "queue_functions", "purge")
CREATE_QUEUE = _script("queue", "create_queue")
DELETE_QUEUE = _script("queue", "queue_functions", "delete_queue")
EXPIRE_MARK = _script("queue", "expire_mark")
INTERRUPT = _script("interrupt")
LOAD_TOPOLOGY = _script("markers", "load_topology")
DECLARE = _script("markers", "declare")
UNDECLARE = _script("undeclare")
RENEW_MARKER = _script("markers", "renew_marker")
REMOVE_MARKER = _script("markers", "remove_marker")
RUNNING_CLIENTS = _script("markers", "running_clients")
LIST_EXPIRING = _script("list_expiring")
TAKE_TURN = _script("take_turn")
CHECK_RIGHTS = _script("check_rights")
CHECK_SLOTS = _script("check_slots")


# Limits the loops that repeat a step because the server's keys have changed meanwhile.


MAX_ATTEMPTS = 20
ATTEMPTS_WITHOUT_PAUSE = 2
PAUSE_STEP_SECONDS = 0.02


class Attempts:
    def __init__(self) -> None:
        self._count = 0

    async def again(self) -> None:
        """Return when the next attempt may begin. Raises `TimedOut` after the last one."""
        self._count += 1
        if self._count > MAX_ATTEMPTS:
            raise TimedOut(
                f"declarations in Redis were changed or lost during each of {MAX_ATTEMPTS} attempts. Check whether the "
                "server evicts keys, or another program deletes them"
            )
        if self._count > ATTEMPTS_WITHOUT_PAUSE:
            await asyncio.sleep(random.uniform(0, PAUSE_STEP_SECONDS * self._count))
