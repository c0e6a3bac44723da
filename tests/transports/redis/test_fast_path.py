"""The fetch script has the same effect and result with and without `fetch_one.lua`."""

from importlib.resources import files
from itertools import combinations

import pytest
from redis import Redis

from acemq.core.topology import Queue
from acemq.transports.redis import scripts
from acemq.transports.redis.keys import RedisQueue
from tests.transports.redis.client import key

NOW = 1_800_000_000_000
FAST_PATH = files("acemq.transports.redis").joinpath("lua/fetch_one.lua").read_text("utf-8")
WHOLE = scripts.FETCH.source.decode().replace("now = server_time()", f"now = {NOW}")
ONLY_FAST, ONLY_GENERAL = WHOLE.partition(FAST_PATH)[0] + FAST_PATH, WHOLE.replace(FAST_PATH, "")


def add(entry_id, names="ehpb", expires=0):
    fields = zip(names, (expires, "headers", "properties", f"body {entry_id}"), strict=False)
    return ("XADD", key("s0"), entry_id, *(word for field in fields for word in field))


def instead(number, **entry):
    return [("XDEL", key("s0"), "4-0"), add(f"4-{number}", **entry)]


QUEUE = [("HSET", key("m"), "id", "id", "cursor0", "3-0", "fence", 3), *map(add, ("1-0", "2-0", "3-0", "4-0"))]
ARGUMENTS = {"id": "id", "levels": 1, "purpose": "consume", "most": 5, "lease": 30_000, "fetch": "c:9", "exclusive": 0}

# Each situation is a list of commands that change the queue, or a dict of other arguments.
FAST = {
    "idle": [],
    "room for one": {"most": 1},
    "long lease": [("ZADD", key("h"), NOW + 5_000, "0:1-0"), ("HSET", key("t"), "0:1-0", "c:8")],
    "late retry": [("ZADD", key("w"), NOW + 5_000, "0:2-0")],
    "long delay": [("ZADD", key("d"), NOW + 5_000, "1")],
}
GENERAL = {
    "deleted queue": {"id": "old"},
    "only expired": {"purpose": "expired"},
    "no room": {"most": 0},
    "short lease": {"lease": 4_899},
    "exclusive": {"exclusive": 15_000},
    "unanswered fetch": {"unanswered": "c:8"},
    "priorities": {"levels": 2},
    "withdrawn": [("RPUSH", key("i:c:9"), 1)],
    "another wake-up": [("RPUSH", key("b"), 1)],
    "first fetch": [("HDEL", key("m"), "cursor0")],
    "large message": [("HSET", key("m"), "largest", 20_000_000)],
    "no message": [("XDEL", key("s0"), "4-0")],
    "two messages": [add("4-1")],
    "expired": instead(2, expires=NOW),
    **{f"fields {names}": instead(n, names=names) for n, names in enumerate(("xhpb", "expb", "ehxb", "ehpx", "e"), 3)},
    "returned": [("ZADD", key("r"), 0, f"0:{3:020}-{0:020}")],
    "lease has ended": [("ZADD", key("h"), NOW, "0:1-0")],
    "lease ends soon": [("ZADD", key("h"), NOW + 4_999, "0:1-0")],
    "retry is due soon": [("ZADD", key("w"), NOW + 4_999, "0:2-0")],
    "delay ends soon": [("ZADD", key("d"), NOW + 4_999, "1")],
}


@pytest.fixture
def redis(redis_url):
    with Redis.from_url(redis_url, protocol=2) as redis:
        yield redis


def run(redis, script, *situations):
    """Return the result of a script in these situations, and all data after it."""
    commands, arguments = [("FLUSHDB",), *QUEUE], dict(ARGUMENTS)
    for situation in situations:
        if isinstance(situation, dict):
            arguments |= situation
        else:
            commands += situation
    keys = [*RedisQueue("acemq", Queue("q"), "id").keys, *[key("s1")] * (arguments["levels"] - 1), key("i:c:9")]
    for command in commands:
        redis.execute_command(*command)
    result = redis.eval(script, len(keys), *keys, *arguments.values())
    return result, {name: redis.dump(name) for name in redis.scan_iter()}


@pytest.mark.parametrize("name", FAST)
def test_fast_path_takes_the_one_new_message(redis, name):
    result, _ = run(redis, ONLY_FAST, FAST[name])
    assert result == [NOW, 5_000, 0, 4, 0, [[b"0:4-0", 1, b"headers", b"properties", b"body 4-0"]], []]


@pytest.mark.parametrize("name", GENERAL)
def test_fast_path_writes_nothing_in_other_situations(redis, name):
    assert run(redis, ONLY_FAST, GENERAL[name]) == run(redis, "return nil", GENERAL[name])


@pytest.mark.full
def test_fast_path_changes_no_outcome(redis):
    for pair in combinations((FAST | GENERAL).values(), 2):
        assert run(redis, WHOLE, *pair) == run(redis, ONLY_GENERAL, *pair), pair


def test_fast_path_works_with_full_memory(redis):
    (*_, entries, _), _ = run(redis, ONLY_FAST, [("CONFIG", "SET", "maxmemory", 1)])
    assert len(entries) == 1
