"""A RabbitMQ node of one's own."""

import json
import os
import secrets
import shutil
import socket
import subprocess
import time
from abc import abstractmethod
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path
from typing import Any, cast

from tests.services.docker import DockerServer
from tests.services.server import LOOPBACK, CannotBeHad, LocalServer, Server, free_ports, nearest
from tests.support.secret import PASSWORD

Setting = bool | int | str | timedelta

BIN_VARIABLE = "ACEMQ_RABBITMQ_BIN"
"""Names the `bin` folder of a RabbitMQ from conda-forge, to be used instead of the machine's own."""

RIPE = 2.5
"""Seconds after which a new queue survives the death of its broker: a node writes the table of its queues late."""

_FRUGAL = "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none"
"""Arguments of Erlang: one scheduler, and no thread spins while it is idle."""


class RabbitMQ(Server):
    """A RabbitMQ node of one's own, user `guest`, with a password that no other text has in it."""

    @classmethod
    def obtain(cls, **settings: Setting) -> RabbitMQ:
        """A node, not yet started, by the nearest route; `CannotBeHad` says why there is none.

        `settings` go into the `rabbit` section of its `advanced.config`, a text verbatim as an Erlang term:
        `consumer_timeout=timedelta(seconds=2)`, `heartbeat=1`, `ssl_listeners='[{"127.0.0.1", 5671}]'`.
        """

        return nearest("RabbitMQ", lambda: LocalRabbitMQ(settings), lambda: DockerRabbitMQ(settings))

    port: int
    """On the loopback; the same for its whole life."""

    def url_as(self, user: str, password: str) -> str:
        return self.url.replace(f"guest:{PASSWORD}@", f"{user}:{password}@")

    def url_through(self, *ports: int) -> str:
        """The same node by other doors of the loopback, such as a proxy's."""
        return f"amqp://guest:{PASSWORD}@{','.join(f'{LOOPBACK}:{port}' for port in ports)}"

    @abstractmethod
    def ctl(self, *arguments: str) -> str:
        """What `rabbitmqctl` prints."""

    def close_all_connections(self, reason: str = "closed by a test") -> None:
        self.ctl("close_all_connections", reason)

    def list_queues(self, *columns: str) -> list[dict[str, Any]]:
        """A row per queue; by default name, messages and consumers. A quorum queue's counts are half a second old."""
        columns = columns or ("name", "messages", "consumers")
        return cast("list[dict[str, Any]]", json.loads(self.ctl("list_queues", "--formatter", "json", *columns)))

    def count_connections(self) -> int:
        return len(json.loads(self.ctl("list_connections", "--formatter", "json", "pid")))

    def set_memory_alarm(self, on: bool) -> None:
        """Make the broker block its publishers, or let them go on."""
        self.ctl("set_vm_memory_high_watermark", "0.00001" if on else "0.4")


class LocalRabbitMQ(LocalServer, RabbitMQ):
    """From the binaries of this machine, without their system wrappers: those switch to a user of their own."""

    def __init__(self, settings: Mapping[str, Setting]) -> None:
        self._scripts = _rabbitmq_scripts()
        super().__init__()
        self.port, self._distribution_port, self._epmd_port = free_ports(3)
        self._epmd: subprocess.Popen[bytes] | None = None
        self._is_member = False
        for folder in ("home", "mnesia", "log", "etc"):
            (self.home / folder).mkdir()
        self._cookie = self.home / "home" / ".erlang.cookie"
        self._cookie.write_text(secrets.token_hex(24))
        self._cookie.chmod(0o400)
        (self.home / "etc" / "enabled_plugins").write_text("[].\n")
        (self.home / "etc" / "env.conf").touch()
        self._settings = settings
        (self.home / "etc" / "advanced.config").write_text(_advanced_config(settings))
        self._plugins = _fewer_plugins(self._scripts, self.home / "plugins")

    @property
    def url(self) -> str:
        return self.url_through(self.port)

    def join(self, node: LocalRabbitMQ) -> None:
        """Become a member of that node's cluster with the first start, during which the other runs.

        Each node has an epmd of its own otherwise. The members share one, which must outlive each of them.
        """
        self._epmd_port = node._epmd_port
        self._cookie.unlink()
        shutil.copy2(node._cookie, self._cookie)
        members = f"{{['{node._name}', '{self._name}'], disc}}"
        config = _advanced_config({**self._settings, "cluster_nodes": members})
        (self.home / "etc" / "advanced.config").write_text(config)
        self._is_member = node._is_member = True

    def start(self) -> None:
        if self._epmd is None and not _connects(self._epmd_port):
            # Without an epmd that runs already, the node starts one as a daemon, which outlives it.
            self._epmd = self._spawn(["epmd"])
            while not _connects(self._epmd_port):
                if self._epmd.poll() is not None:
                    raise RuntimeError(f"epmd ended with {self._epmd.returncode}:\n{self._last_words()}")
                time.sleep(0.005)
        (self.home / "pid").unlink(missing_ok=True)  # a killed node leaves its own
        super().start()

    def stop(self) -> None:
        super().stop()
        if not self._is_member:
            self._end_epmd()

    def discard(self) -> None:
        super().discard()
        self._end_epmd()

    def forget(self) -> None:
        """Lose all that it has on disk; only while it does not run."""
        assert not self.is_running()
        shutil.rmtree(self.home / "mnesia")
        (self.home / "mnesia").mkdir()

    def ctl(self, *arguments: str) -> str:
        erl_call, call = _erl_call(), _as_erlang_call(arguments)
        if erl_call is None or call is None:
            return self._run([str(self._scripts / "rabbitmqctl"), "--quiet", *arguments])
        answer = self._run([erl_call, "-R", "-address", f"{LOOPBACK}:{self._distribution_port}", "-e"], call)
        if answer.strip() != "{ok, ok}":
            raise RuntimeError(f"{' '.join(arguments)} has failed: {answer}")
        return ""

    def _run(self, command: list[str], given: str = "") -> str:
        environment = self._environment()
        done = subprocess.run(
            command,
            env=environment,
            cwd=self.home,
            input=given,
            capture_output=True,
            text=True,
            timeout=90,
            check=False,
        )
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(command)} ended with {done.returncode}: {done.stderr}")
        return done.stdout

    @property
    def _name(self) -> str:
        return f"test_{self.port}@localhost"

    def _end_epmd(self) -> None:
        if self._epmd is not None:
            self._bury(self._epmd)
            self._epmd = None

    def _command(self) -> list[str]:
        return [str(self._scripts / "rabbitmq-server")]

    def _environment(self) -> dict[str, str]:
        foreign = ("RABBITMQ_", "ERL_")
        kept = {name: value for name, value in os.environ.items() if not name.startswith(foreign)}
        etc = self.home / "etc"
        return (
            kept
            | {
                "HOME": str(self.home / "home"),  # where the cookie is looked for
                "PATH": _search_path(),
                "LANG": "C.UTF-8",
                "ERL_EPMD_PORT": str(self._epmd_port),
                "ERL_EPMD_ADDRESS": LOOPBACK,
                "RABBITMQ_NODENAME": self._name,
                "RABBITMQ_NODE_IP_ADDRESS": LOOPBACK,
                "RABBITMQ_NODE_PORT": str(self.port),
                "RABBITMQ_DIST_PORT": str(self._distribution_port),
                # Else the distribution port listens on every interface.
                "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}"
                + (f" {_FRUGAL}" if self._is_member else ""),
                # Else idle threads of rabbitmqctl spin, and take the processors of other tests.
                "RABBITMQ_CTL_ERL_ARGS": _FRUGAL,
                "RABBITMQ_MNESIA_BASE": str(self.home / "mnesia"),
                "RABBITMQ_LOG_BASE": str(self.home / "log"),
                "RABBITMQ_PID_FILE": str(self.home / "pid"),
                "RABBITMQ_CONF_ENV_FILE": str(etc / "env.conf"),  # else the machine's own is read
                "RABBITMQ_CONFIG_FILE": str(etc / "rabbitmq"),
                "RABBITMQ_ADVANCED_CONFIG_FILE": str(etc / "advanced.config"),
                "RABBITMQ_ENABLED_PLUGINS_FILE": str(etc / "enabled_plugins"),
                "RABBITMQ_GENERATED_CONFIG_DIR": str(etc / "generated"),
            }
            | ({"RABBITMQ_PLUGINS_DIR": str(self._plugins)} if self._plugins else {})
        )

    def _answers(self) -> bool:
        return _speaks_amqp(LOOPBACK, self.port)

    def _server_id(self, child: int) -> int:
        # The child is a shell that waits for the node. The file is gone soon after SIGTERM, so it is read now.
        return int((self.home / "pid").read_text())


class RabbitMQCluster(Server):
    """Three nodes. A classic queue lives on the node at which it was declared, and a quorum queue is led from there."""

    def __init__(self, **settings: Setting) -> None:
        self.nodes = [LocalRabbitMQ(settings) for _ in range(3)]
        for node in self.nodes[1:]:
            node.join(self.nodes[0])
        self._is_formed = False

    @property
    def url(self) -> str:
        return self.nodes[0].url_through(*(node.port for node in self.nodes))

    def start(self) -> None:
        stopped = [node for node in self.nodes if not node.is_running()]
        if self._is_formed:
            with ThreadPoolExecutor() as threads:  # a node waits for the others
                list(threads.map(LocalRabbitMQ.start, stopped))
            return
        for node in stopped:  # at the same time, they might form two clusters
            node.start()
        self.nodes[0].ctl("await_online_nodes", str(len(self.nodes)))
        self._is_formed = True

    def kill(self) -> None:
        for node in filter(LocalRabbitMQ.is_running, self.nodes):
            node.kill()

    def stop(self) -> None:
        for node in filter(LocalRabbitMQ.is_running, self.nodes):
            node.stop()

    def discard(self) -> None:
        for node in reversed(self.nodes):
            node.discard()

    def is_running(self) -> bool:
        return any(node.is_running() for node in self.nodes)


class DockerRabbitMQ(DockerServer, RabbitMQ):
    image = "rabbitmq:3.13"
    listens_on = 5672

    def __init__(self, settings: Mapping[str, Setting]) -> None:
        super().__init__(settings)
        config = self.home / "advanced.config"
        config.write_text(_advanced_config(settings))
        self._container.with_volume_mapping(str(config), "/etc/rabbitmq/advanced.config")

    @property
    def url(self) -> str:
        return f"amqp://guest:{PASSWORD}@{LOOPBACK}:{self.port}"

    def _answers(self) -> bool:
        return _speaks_amqp(LOOPBACK, self.port)

    def ctl(self, *arguments: str) -> str:
        return self.demand("rabbitmqctl", "--quiet", *arguments)


def _erl_call() -> str | None:
    """Erlang's client in C. It takes milliseconds, where `rabbitmqctl` takes seconds to start a virtual machine."""
    erl = shutil.which("erl", path=_search_path())
    return erl and shutil.which("erl_call", path=Path(erl).resolve().parent)


def _as_erlang_call(arguments: tuple[str, ...]) -> str | None:
    """The function that `rabbitmqctl` would call, for the commands that most tests use."""
    match arguments:
        case ("add_vhost" | "delete_vhost" as command, host):
            function, values = f"rabbit_vhost:{command.removesuffix('_vhost')}", [host]
        case ("add_user" | "delete_user" | "change_password" as command, *values):
            function = f"rabbit_auth_backend_internal:{command}"
        case ("set_permissions", "-p", host, user, *rights):
            function, values = "rabbit_auth_backend_internal:set_permissions", [user, host, *rights]
        case _:
            return None
    binaries = (f"<<{','.join(map(str, each.encode()))}>>" for each in (*values, "a test"))
    return f"{function}({', '.join(binaries)}).\n"


def _search_path() -> str:
    """The chosen installation comes first, as it needs its own Erlang."""
    return os.pathsep.join(filter(None, (os.environ.get(BIN_VARIABLE), os.environ.get("PATH"))))


def _rabbitmq_scripts() -> Path:
    """The folder of the distribution's own scripts."""
    if chosen := os.environ.get(BIN_VARIABLE):
        # The script in `bin` is a wrapper that changes the folder and may set HOME.
        scripts = Path(chosen).parent / "lib" / "rabbitmq" / "sbin"
        if not (scripts / "rabbitmq-server").exists():
            raise RuntimeError(f"{BIN_VARIABLE}={chosen} is not the bin folder of a RabbitMQ from conda-forge")
        return scripts
    found = shutil.which("rabbitmq-server", path="/usr/lib/rabbitmq/bin") or shutil.which("rabbitmq-server")
    if found is None:
        raise CannotBeHad("no rabbitmq-server on this machine", packages=["rabbitmq-server"])
    if shutil.which("epmd") is None:
        raise CannotBeHad("no epmd beside rabbitmq-server")
    return Path(found).resolve().parent


def _fewer_plugins(scripts: Path, into: Path) -> Path | None:
    """A folder of links to what a bare node needs, which starts two seconds sooner; None where that was never tried."""
    plugins = scripts.parent / "plugins"
    if not any(plugins.glob("rabbit-3.10.*")):
        return None
    left_out = ("rabbitmq_", "cow", "gun", "eetcd", "jose", "prometheus", "amqp10", "quantile", "accept", "base64url")
    into.mkdir()
    for plugin in plugins.iterdir():
        if plugin.name.startswith("rabbitmq_prelaunch-") or not plugin.name.startswith(left_out):
            (into / plugin.name).symlink_to(plugin)
    return into


def _advanced_config(settings: Mapping[str, Setting]) -> str:
    every: dict[str, Setting] = {
        "disk_free_limit": 50_000_000,
        "default_pass": f'<<"{PASSWORD}">>',
        "quorum_tick_interval": timedelta(milliseconds=500),
        # As the manual advises. By default, a retry that comes due as a node stops or starts can wait three minutes.
        "dead_letter_worker_publisher_confirm_timeout": timedelta(seconds=10),
        **settings,
    }
    terms = ", ".join(f"{{{name}, {_erlang(value)}}}" for name, value in every.items())
    return f"[{{rabbit, [{terms}]}}].\n"


def _erlang(value: Setting) -> str:
    match value:
        case bool():
            return str(value).lower()
        case timedelta():
            return str(round(value / timedelta(milliseconds=1)))
        case _:
            return str(value)


def _connects(port: int) -> bool:
    try:
        with socket.create_connection((LOOPBACK, port), timeout=1):
            return True
    except OSError:
        return False


def _speaks_amqp(host: str, port: int) -> bool:
    """Whether a broker answers the protocol header with a method frame; an open port alone is too early."""
    try:
        with socket.create_connection((host, port), timeout=1) as connection:
            connection.sendall(b"AMQP\x00\x00\x09\x01")
            return connection.recv(7)[:1] == b"\x01"
    except OSError:
        return False
