"""Turns the contents of a store into text, and back."""

import json
import re
import sqlite3
import subprocess
from contextlib import closing
from itertools import chain

import psycopg
import pymysql
import redis
from sqlalchemy import make_url

FILES = {"sqlite": "sqlite.sql", "postgresql": "postgresql.sql", "mariadb": "mariadb.sql", "redis": "redis.jsonl"}
_NOISE = re.compile(r"^(--.*|\\.*|SET .*|/\*M?!.*\*/ ?;?|)\n", re.MULTILINE)
"""Comments, and settings that another version of the server may lack."""
_SLOTS = re.compile(r"(?:INSERT INTO `acemq_outbox_slots` VALUES\s\(-?\d+\);\n)+")


def dump(kind, url):
    return {"sqlite": _of_sqlite, "postgresql": _of_postgresql, "mariadb": _of_mariadb, "redis": _of_redis}[kind](url)


def load(kind, url, text):
    address = make_url(url)
    match kind:
        case "sqlite":
            with closing(sqlite3.connect(address.database)) as connection:
                connection.executescript(text)
        case "postgresql":
            with psycopg.connect(url) as connection:
                connection.execute(text)
        case "mariadb":
            login = address.translate_connect_args(username="user")
            with pymysql.connect(**login, client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS) as connection:
                with connection.cursor() as cursor:
                    cursor.execute(f"SET foreign_key_checks = 0; {text} COMMIT")
        case "redis":
            with redis.Redis.from_url(url) as client:
                for line in text.splitlines():
                    client.execute_command(*map(as_bytes, json.loads(line)))


def as_text(value):
    """Return what JSON can hold. Bytes that are not UTF-8 become lone surrogates."""
    return value.decode(errors="surrogateescape") if isinstance(value, bytes) else value


def as_bytes(value):
    return value.encode(errors="surrogateescape") if isinstance(value, str) else value


def _of_sqlite(url):
    with closing(sqlite3.connect(make_url(url).database)) as connection:
        return "".join(f"{statement}\n" for statement in connection.iterdump())


def _of_postgresql(url):
    return _NOISE.sub("", subprocess.check_output(["pg_dump", "--inserts", "--no-owner", url], text=True))


def _of_mariadb(url):
    address = make_url(url)
    where = ["-h", address.host, "-P", str(address.port), "-u", address.username, address.database]
    command = ["mariadb-dump", "--no-defaults", "--compact", "--hex-blob", "--skip-extended-insert", *where]
    return _SLOTS.sub(_as_range, _NOISE.sub("", subprocess.check_output(command, text=True)))


def _as_range(inserts):
    """Write up to 65,536 numbered rows as one statement."""
    slots = [int(each) for each in re.findall(r"\((-?\d+)\)", inserts[0])]
    assert slots == list(range(slots[0], slots[-1] + 1))
    return f"INSERT INTO `acemq_outbox_slots` SELECT CAST(seq AS SIGNED) + {slots[0]} FROM seq_0_to_{len(slots) - 1};\n"


def _of_redis(url):
    """Return commands, because the format of `DUMP` depends on the version of the server."""
    with redis.Redis.from_url(url, protocol=2) as client:
        commands = [command for key in sorted(client.keys()) for command in _commands_for(client, key)]
    return "".join(f"{json.dumps([*map(as_text, command)])}\n" for command in commands)


def _commands_for(client, key):
    match client.type(key):
        case b"string":
            yield "SET", key, client.get(key)
        case b"hash":
            yield "HSET", key, *chain(*sorted(client.hgetall(key).items()))
        case b"list":
            yield "RPUSH", key, *client.lrange(key, 0, -1)
        case b"set":
            yield "SADD", key, *sorted(client.smembers(key))
        case b"zset":
            scored = client.zrange(key, 0, -1, withscores=True, score_cast_func=bytes)
            yield "ZADD", key, *chain(*((score, member) for member, score in scored))
        case b"stream":
            assert not client.xinfo_groups(key)
            for id, fields in client.xrange(key):
                yield "XADD", key, id, *chain(*fields.items())
        case other:
            raise NotImplementedError(other)
    if (end := client.pexpiretime(key)) > 0:
        yield "PEXPIREAT", key, end
