"""Reads what a server keeps, and refuses a server that would lose data."""

import re
from collections.abc import Mapping

import msgspec

from acemq.core.transport import AccessDenied, NotConnected, ServerTooOld
from acemq.errors import ConfigurationError

from .address import Mode, RedisNode
from .connection import RedisConnection
from .errors import CommandRefused

OLDEST_VERSION = (6, 2)

_URL_FOR = {
    "standalone": "a single server; write redis://",
    "cluster": "a node of a cluster; write redis+cluster://",
    "sentinel": "a sentinel; write redis+sentinel://host:port/service",
}


class RedisFacts(msgspec.Struct, frozen=True, kw_only=True):
    """Settings of a primary at the time of connecting."""

    version: str
    appendonly: str
    """`yes` or `no`. `unknown` where INFO does not say it."""
    appendfsync: str
    """`always`, `everysec` or `no`. `unknown` where CONFIG GET is forbidden."""
    replicas: int
    eviction: str
    """The server's setting `maxmemory-policy`."""

    @property
    def has_aof(self) -> bool:
        """Whether the server is known to write an append-only file, so that data survives a restart."""
        return self.appendonly == "yes"

    @property
    def allows_config(self) -> bool:
        return self.appendfsync != "unknown"

    @property
    def keeps_lasting_keys(self) -> bool:
        """Whether full memory costs no key without a time to live."""
        return self.eviction == "noeviction" or self.eviction.startswith("volatile-")

    @property
    def safety(self) -> tuple[bool, bool, int, int]:
        """Sorts servers by how much they keep."""
        synced = {"always": 2, "everysec": 1}.get(self.appendfsync, 0)
        return self.has_aof, self.keeps_lasting_keys, synced, self.replicas


async def read_info(connection: RedisConnection, expected: Mode) -> dict[str, str]:
    """Return the fields of INFO. Refuses another kind of server than the expected one."""
    reply = await connection.call("INFO")
    if not isinstance(reply, bytes):
        raise ConfigurationError(f"the server at {connection.node} does not answer INFO as Redis does; check the URL")
    text = reply.decode(errors="replace")
    info = dict(line.split(":", 1) for line in text.splitlines() if ":" in line)
    found = info.get("redis_mode") or info.get("server_mode", expected)  # Valkey 8 has the second name
    if found != expected and found in _URL_FOR:
        raise ConfigurationError(f"Redis at {connection.node} is {_URL_FOR[found]}")
    return info


async def check_primary(connection: RedisConnection, mode: Mode) -> RedisFacts:
    """Return the facts of the server. Refuses an old server and a replica."""
    info = await read_info(connection, "cluster" if mode == "cluster" else "standalone")
    server = f"Redis at {connection.node}"
    version = info.get("redis_version", "0")
    if tuple(map(int, re.findall(r"\d+", version))) < OLDEST_VERSION:
        wanted = ".".join(map(str, OLDEST_VERSION))
        raise ServerTooOld(
            f"{server} has version {version}; upgrade to {wanted} or newer", found=version, wanted=wanted
        )
    _check_role(info, server, mode)
    try:
        setting: list[bytes] = await connection.call("CONFIG", "GET", "appendfsync")
    except AccessDenied, CommandRefused:  # most hosting providers forbid CONFIG
        setting = []
    return RedisFacts(
        version=version,
        appendonly={"1": "yes", "0": "no"}.get(info.get("aof_enabled", ""), "unknown"),
        appendfsync=setting[1].decode() if setting else "unknown",
        replicas=int(info.get("connected_slaves", 0)),
        eviction=info.get("maxmemory_policy", "unknown"),
    )


def refuse_eviction(node: RedisNode, facts: RedisFacts, *, has_expiring_data: bool) -> None:
    """Refuse a server that may delete the client's data when its memory is full."""
    policy = facts.eviction
    if has_expiring_data and policy.startswith("volatile-"):
        raise ConfigurationError(
            f"Redis at {node} has maxmemory-policy {policy}, so it deletes this store's keys first when its memory is "
            "full. Set maxmemory-policy to noeviction, or accept the loss with ?allow_eviction=true in the URL"
        )
    if not facts.keeps_lasting_keys:
        if policy == "unknown":
            found = "does not report its maxmemory-policy"
        else:
            found = f"has maxmemory-policy {policy}"
        raise ConfigurationError(
            f"Redis at {node} {found}, so it may delete data when its memory is full. Set maxmemory-policy to "
            "noeviction, or accept the loss with ?allow_eviction=true in the URL"
        )


class LossGuard:
    """Refuses a server that loses confirmed writes in a crash. The clients of one store share it."""

    def __init__(self, *, is_loss_allowed: bool, can_await_replicas: bool = False) -> None:
        """`can_await_replicas`: the URL takes `?replicas=`, which those of stores and clusters do not."""
        self._is_over = is_loss_allowed
        self._can_await_replicas = can_await_replicas

    def end(self) -> None:
        """Call this once a client has connected. From then on, a refusal would stop a running service at a failover."""
        self._is_over = True

    def check(self, node: RedisNode, facts: RedisFacts) -> None:
        if self._is_over or facts.appendonly != "no":
            return
        remedies = [_append_only_advice(node, facts)]
        if self._can_await_replicas and (facts.replicas or not facts.allows_config):
            first = "" if facts.replicas else "give the server two replicas, and "
            remedies.append(f"Or {first}let each publish wait for a replica: add to the URL\n    ?replicas=1\n")
        where = "as on a laptop or in CI" if facts.allows_config else "if your provider offers nothing safer"
        raise ConfigurationError(
            f"Redis at {node} has appendonly no, so a crash loses data that it has confirmed. {''.join(remedies)}"
            f"To accept the loss, {where}, add to the URL\n    ?allow_loss=true"
        )


def _append_only_advice(node: RedisNode, facts: RedisFacts) -> str:
    if facts.allows_config:
        # The command comes first: a server that is restarted with only its file changed can come up empty.
        advice = (
            f"To keep the data, run\n    redis-cli -h {node.host} -p {node.port} config set appendonly yes\n"
            "and only then add `appendonly yes` to the server's configuration file. "
        )
    else:
        advice = "It forbids CONFIG, so switch on the append-only file in your provider's settings, if they have it. "
    if facts.replicas:
        advice += "Each replica needs that setting too, or new processes are refused after a failover. "
    return advice


def _check_role(info: Mapping[str, str], server: str, mode: Mode) -> None:
    if info.get("loading") == "1":
        raise NotConnected(f"{server} is loading its data")
    if info.get("role") != "slave":
        return
    if mode != "standalone":
        raise NotConnected(f"{server} is a replica at the moment")
    primary = f"{info.get('master_host')}:{info.get('master_port')}"
    raise ConfigurationError(f"{server} is a replica; name its primary, {primary}, or write redis+sentinel://")
