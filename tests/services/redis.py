"""Private Redis servers: a single one, a cluster of three, and a primary with a replica under sentinels.

`ACEMQ_REDIS_BIN` names the `bin` folder of another Redis or Valkey than the installed one.
"""

import os
import shutil
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any
from urllib.parse import quote

lazy import trustme
lazy from redis import Connection, RedisError, SSLConnection

from tests.services.server import LOOPBACK, CannotBeHad, LocalServer, Server, free_ports

DEFAULT_SETTINGS = {"save": "", "appendonly": "yes", "appendfsync": "no", "repl_diskless_sync_delay": "0"}
"""Redis hands each write to the operating system before it answers, so SIGKILL loses nothing without fsync."""
CLUSTER_SLOTS = 16384
WAIT_SECONDS = 60


class RedisServer(LocalServer):
    """One Redis server with an append-only file."""

    @classmethod
    def obtain(
        cls, *, password: str = "", tls: bool = False, replica_of: RedisServer | None = None, **settings: str
    ) -> RedisServer:
        """A server, not yet started; `settings` as in `redis.conf`, with `_` for `-`.

        With `tls`, it speaks only TLS, and `ca_file` has the authority of its certificate.
        """
        return cls(password, tls, replica_of, settings)

    def __init__(self, password: str, tls: bool, replica_of: RedisServer | None, settings: dict[str, str]) -> None:
        folder = os.environ.get("ACEMQ_REDIS_BIN") or None
        program = shutil.which("redis-server", path=folder) or shutil.which("valkey-server", path=folder)
        if program is None:
            if folder:
                raise CannotBeHad(f"no redis-server in {folder}")
            raise CannotBeHad("no redis-server on this machine", packages=["redis-server"])
        super().__init__()
        self.port, self.bus_port = free_ports(2)
        self.password = password
        self.ca_file = str(self.home / "ca.pem") if tls else None
        self.cert_file = str(self.home / "server.pem") if tls else None
        self.scheme = "rediss" if tls else "redis"
        self._program, self._replica_of = program, replica_of
        self._data = self.home / "data"
        self._data.mkdir()
        self._settings = {"port": str(self.port), "bind": LOOPBACK, "dir": str(self._data)} | DEFAULT_SETTINGS
        if password:
            self._settings |= {"requirepass": password, "masterauth": password}
        if tls:
            self._settings |= self._tls_settings()
        if "cluster_enabled" in settings:
            self._settings["cluster_port"] = str(self.bus_port)  # the default, port + 10,000, may be taken
        self._settings |= settings

    @property
    def url(self) -> str:
        return self.url_through(self.port)

    @property
    def has_aof(self) -> bool:
        return self._settings["appendonly"] == "yes"

    def url_through(self, port: int) -> str:
        """The URL for a proxy on this port."""
        return f"{self.scheme}://{_login(self.password)}{LOOPBACK}:{port}/0"

    def execute(self, *command: str | bytes | int) -> Any:
        """Run one command on a new connection, and return its plain reply: text, a number or a list."""
        options: dict[str, Any] = {
            "host": LOOPBACK,
            "port": self.port,
            "password": self.password or None,
            "protocol": 2,
            "socket_timeout": WAIT_SECONDS,
            "decode_responses": True,
            "encoding_errors": "backslashreplace",
        }
        if self.ca_file:  # tests choose the names in the certificate
            options |= {"ssl_ca_certs": self.ca_file, "ssl_certfile": self.cert_file, "ssl_check_hostname": False}
        connection = SSLConnection(**options) if self.ca_file else Connection(**options)
        try:
            connection.send_command(*command)
            return connection.read_response()
        finally:
            connection.disconnect()

    def info(self, section: str) -> dict[str, str]:
        return dict(line.split(":", 1) for line in self.execute("INFO", section).splitlines() if ":" in line)

    def restart_empty(self) -> None:
        """Start it again on the same port, without its data."""
        if self.is_running():
            self.kill()
        shutil.rmtree(self._data)
        self._data.mkdir()
        self.start()

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Stop the process for the time of the block. Its connections stay open and get no reply."""
        os.kill(self.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            if self.is_running():
                os.kill(self.pid, signal.SIGCONT)

    def await_replication_of(self, primary: RedisServer) -> None:
        """Return once this replica has all that `primary` has now."""
        _await(lambda: self.info("replication")["master_link_status"] == "up", "the replica is connected")
        primary.execute("PUBLISH", "replicated", "")  # a primary holds writes back for a while after a full sync
        offset = int(primary.info("replication")["master_repl_offset"])
        _await(lambda: int(self.info("replication")["slave_repl_offset"]) >= offset, "the replica has caught up")

    def certify(self, *names: str) -> None:
        """Give it a certificate for only these names, from its next start on."""
        _authority().issue_cert(*names).private_key_and_cert_chain_pem.write_to_path(str(self.cert_file))

    def _tls_settings(self) -> dict[str, str]:
        _authority().cert_pem.write_to_path(str(self.ca_file))
        self.certify(LOOPBACK, "localhost")
        pem, between_nodes = str(self.cert_file), {"tls_cluster": "yes", "tls_replication": "yes"}
        files = {"tls_cert_file": pem, "tls_key_file": pem, "tls_ca_cert_file": str(self.ca_file)}
        return {"port": "0", "tls_port": str(self.port), "tls_auth_clients": "no", **files, **between_nodes}

    def _command(self) -> list[str]:
        options = _options(self._settings)
        if self._replica_of:
            options += ["--replicaof", LOOPBACK, str(self._replica_of.port)]
        return [self._program, *options]

    def _answers(self) -> bool:
        try:
            return bool(self.execute("PING") == "PONG")
        except RedisError:  # also while it loads its data
            return False


class _Sentinel(RedisServer):
    def _command(self) -> list[str]:
        file = self.home / "sentinel.conf"  # a sentinel keeps its state there
        file.touch()
        network = {name: value for name, value in self._settings.items() if name.startswith(("port", "bind", "tls"))}
        return [self._program, str(file), "--sentinel", *_options(network)]


class _Group(Server):
    """Servers that start and end together."""

    def __init__(self, nodes: list[RedisServer]) -> None:
        self.nodes = nodes

    def start(self) -> None:
        """Start the nodes that do not run."""
        for node in self.nodes:
            if not node.is_running():
                node.start()

    def kill(self) -> None:
        for node in filter(RedisServer.is_running, self.nodes):
            node.kill()

    def stop(self) -> None:
        for node in filter(RedisServer.is_running, self.nodes):
            node.stop()

    def discard(self) -> None:
        for node in self.nodes:
            node.discard()

    def is_running(self) -> bool:
        return any(node.is_running() for node in self.nodes)


class RedisCluster(_Group):
    """Three primaries, each with a third of the slots. It needs Redis 7, and starts in about three seconds."""

    @classmethod
    def obtain(cls, **settings: Any) -> RedisCluster:
        return cls([RedisServer.obtain(cluster_enabled="yes", **settings) for _ in range(3)])

    @property
    def url(self) -> str:
        return f"{self.nodes[0].scheme}+cluster://{_login(self.nodes[0].password)}{_addresses(self.nodes)}"

    def start(self) -> None:
        super().start()
        if not self.nodes[0].execute("CLUSTER", "SLOTS"):
            self._form()
        _await(
            lambda: all("cluster_state:ok" in reply for reply in self.execute("CLUSTER", "INFO")), "the cluster is up"
        )

    def execute(self, *command: str | bytes | int) -> list[Any]:
        """Run one command on every node."""
        return [node.execute(*command) for node in self.nodes]

    def node_of(self, key: str) -> RedisServer:
        """The node that has the slot of this key."""
        slot, ranges = self.nodes[0].execute("CLUSTER", "KEYSLOT", key), self.nodes[0].execute("CLUSTER", "SLOTS")
        (port,) = (owner[1] for first, last, owner, *_ in ranges if first <= slot <= last)
        return next(node for node in self.nodes if node.port == port)

    def add_replica(self, primary: RedisServer) -> RedisServer:
        """Start a replica, and return it once the nodes would elect it."""
        replica = RedisServer.obtain(cluster_enabled="yes", password=primary.password, tls=bool(primary.ca_file))
        others, primary_id = list(self.nodes), primary.execute("CLUSTER", "MYID")
        self.nodes.append(replica)
        replica.start()
        for node in others:
            replica.execute("CLUSTER", "MEET", LOOPBACK, node.port, node.bus_port)
        _await(lambda: primary_id in replica.execute("CLUSTER", "NODES"), "the replica knows its primary")
        replica.execute("CLUSTER", "REPLICATE", primary_id)
        replica.await_replication_of(primary)
        _await(lambda: all(self.execute("CLUSTER", "REPLICAS", primary_id)), "all nodes know the replica")
        return replica

    def await_promotion(self, replica: RedisServer) -> None:
        """Return once the nodes have elected the replica of a killed primary.

        The node timeout is short only now, so that a busy machine starts no other failover.
        """
        running = list(filter(RedisServer.is_running, self.nodes))
        for node in running:
            node.execute("CONFIG", "SET", "cluster-node-timeout", 1_000, "cluster-replica-validity-factor", 0)
        _await(lambda: replica.info("replication")["role"] == "master", "the replica is promoted")
        for node in running:
            node.execute("CONFIG", "SET", "cluster-node-timeout", 15_000)
        _await(lambda: all("state:ok" in node.execute("CLUSTER", "INFO") for node in running), "the cluster is up")

    def _form(self) -> None:
        for index, node in enumerate(self.nodes):
            first, end = (CLUSTER_SLOTS * each // len(self.nodes) for each in (index, index + 1))
            node.execute("CLUSTER", "ADDSLOTSRANGE", first, end - 1)
            node.execute("CLUSTER", "SET-CONFIG-EPOCH", index + 1)
            for earlier in self.nodes[:index]:
                node.execute("CLUSTER", "MEET", LOOPBACK, earlier.port, earlier.bus_port)


class RedisSentinels(_Group):
    """A primary, its replica and a sentinel. Only `fail_over()` starts a failover; a busy machine does not."""

    service = "main"

    @classmethod
    def obtain(cls, *, tls: bool = False, **settings: Any) -> RedisSentinels:
        """`settings` are those of the primary and the replica. The sentinel asks for no password."""
        primary = RedisServer.obtain(tls=tls, **settings)
        return cls([primary, RedisServer.obtain(replica_of=primary, tls=tls, **settings), _Sentinel.obtain(tls=tls)])

    def __init__(self, nodes: list[RedisServer]) -> None:
        super().__init__(nodes)
        self.primary, self.replica, self.sentinel = nodes

    @property
    def url(self) -> str:
        login = _login(self.primary.password)
        return f"{self.sentinel.scheme}+sentinel://{login}{_addresses([self.sentinel])}/{self.service}/0"

    def start(self) -> None:
        super().start()
        if self.sentinel.execute("SENTINEL", "MASTERS"):
            return
        self.await_replication()  # first, as a sentinel looks for new replicas only every ten seconds
        self.sentinel.execute("SENTINEL", "MONITOR", self.service, LOOPBACK, self.primary.port, 1)
        if self.primary.password:
            self.sentinel.execute("SENTINEL", "SET", self.service, "auth-pass", self.primary.password)
        _await(self._knows_replica, "the sentinel knows the replica")

    def await_replication(self) -> None:
        self.replica.await_replication_of(self.primary)

    def fail_over(self, *, kill: bool = True) -> None:
        """Kill the primary, and return once the sentinel names the replica instead. The attributes then swap.

        Without `kill`, the old primary accepts writes until the sentinel makes it a replica, some ten seconds later.
        """
        if kill and self.primary.is_running():
            self.primary.kill()
        _await(self._starts_failover, "the sentinel starts a failover")
        _await(lambda: self._primary_port() == self.replica.port, "the sentinel names the new primary")
        self.primary, self.replica = self.replica, self.primary

    def _knows_replica(self) -> bool:
        replicas = map(_fields, self.sentinel.execute("SENTINEL", "REPLICAS", self.service))
        return any(replica["master-link-status"] == "ok" for replica in replicas)

    def _starts_failover(self) -> bool:
        try:
            return bool(self.sentinel.execute("SENTINEL", "FAILOVER", self.service) == "OK")
        except RedisError as error:
            return "INPROG" in str(error)  # otherwise it has not heard from the replica lately

    def _primary_port(self) -> int:
        return int(_fields(self.sentinel.execute("SENTINEL", "MASTER", self.service))["port"])


@cache
def _authority() -> trustme.CA:
    """One for all servers, as the nodes of a group check each other."""
    return trustme.CA()


def _options(settings: dict[str, str]) -> list[str]:
    return [word for name, value in settings.items() for word in (f"--{name.replace('_', '-')}", value)]


def _fields(reply: list[str]) -> dict[str, str]:
    return dict(zip(reply[::2], reply[1::2], strict=True))


def _login(password: str) -> str:
    return f":{quote(password, safe='')}@" if password else ""


def _addresses(nodes: list[RedisServer]) -> str:
    return ",".join(f"{LOOPBACK}:{node.port}" for node in nodes)


def _await(condition: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"not within {WAIT_SECONDS} s: {what}")
        time.sleep(0.02)
