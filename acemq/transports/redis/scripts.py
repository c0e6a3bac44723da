"""The Lua scripts. Each file in `lua/` describes its arguments and its result."""

from acemq._drivers.redis import LuaScript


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
