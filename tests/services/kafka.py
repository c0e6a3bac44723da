"""A private Apache Kafka, from its makers' jars: one node, or a cluster of three.

`ACEMQ_KAFKA_VERSION` chooses another version.
"""

import fcntl
import os
import socket
import subprocess
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import NamedTuple

import trustme
from cryptography.hazmat.primitives import serialization

from tests.services.server import LOOPBACK, CannotBeHad, LocalServer, Server, free_ports, require_programs
from tests.support.secret import PASSWORD
from tests.versions.install import programs_folder

RELEASES = {"4.4": "4.4.0", "3.9": "3.9.1"}
MIRROR_RELEASE = "4.1.0"
"""MirrorMaker is a client, so one version serves for all nodes."""
ADMIN = "admin"
"""A user with all rights. Clients without a login have them, too."""
GUEST = "guest"
"""A user with only the rights that a test grants."""
NEIGHBOUR = "neighbour"
"""Another such user."""

_ARTIFACTS = {
    "kafka": ("kafka_2.13", "kafka-tools"),
    "mirrormaker": ("connect-mirror", "connect-runtime", "connect-json"),
}
_ASK_FOR_VERSIONS = bytes.fromhex("0000000a0012000000000001ffff")
_LOGIN_MODULES = "org.apache.kafka.common.security"
_PROTOCOLS = {"PLAIN": "PLAINTEXT", "SASL": "SASL_PLAINTEXT", "TLS": "SSL", "STRICT": "SASL_SSL", "ASTRAY": "PLAINTEXT"}
"""The listeners of a node.

`STRICT` demands a client certificate and SCRAM-SHA-256. `ASTRAY` advertises a port on which nothing listens.
"""


def _java(version: str, program: str, *, is_optimized: bool = False) -> list[str]:
    jars = install_jars(version, program)
    _require_java()
    return [
        "java",
        *("-Xmx768m", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"),
        *(() if is_optimized else ("-XX:TieredStopAtLevel=1",)),
        *("-cp", f"{jars}/*"),
    ]


@cache
def _require_java(**others: str) -> None:
    require_programs(java="default-jre-headless", **others)
    # Without a runtime, macOS still has a `java`, which only says where to get one.
    if subprocess.run(["java", "-version"], capture_output=True, check=False).returncode != 0:
        raise CannotBeHad("the java of this machine does not run", packages=["default-jre-headless"])


def install_jars(version: str, program: str = "kafka") -> Path:
    """Return the folder with the jars of a version. Clones share it, and only the first one fills it."""
    home = programs_folder() / f"{program}-{version}"
    home.mkdir(exist_ok=True)
    with (home / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / "complete").exists():
            (home / "pom.xml").write_text(_pom(version, program))
            _require_java(mvn="maven")
            command = ["mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=libs"]
            done = subprocess.run(command, cwd=home, capture_output=True, text=True, timeout=600, check=False)
            if done.returncode != 0:
                raise CannotBeHad(f"Maven has not fetched Kafka {version}: {done.stdout[-500:]}")
            (home / "complete").touch()
    return home / "libs"


def _pom(version: str, program: str) -> str:
    names = "<groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>"
    wanted = (
        *(("org.apache.kafka", artifact, version) for artifact in _ARTIFACTS[program]),
        ("org.slf4j", "slf4j-simple", "1.7.36"),
    )
    dependencies = "".join(f"<dependency>{names.format(*each)}</dependency>" for each in wanted)
    own = names.format("acemq", "tests", "1")
    return f"<project><modelVersion>4.0.0</modelVersion>{own}<dependencies>{dependencies}</dependencies></project>"


class Detour(NamedTuple):
    """A listener that advertises the port of a proxy. With any other, clients would bypass the proxy."""

    node_port: int
    proxy_port: int


class Kafka(LocalServer):
    """One node, which is broker and controller."""

    @classmethod
    def obtain(cls, settings: Mapping[str, object] | None = None, *, is_optimized: bool = False) -> Kafka:
        """A node, not yet started. `is_optimized`: Java compiles fully, which a benchmark needs, and starts slower."""
        return cls(0, free_ports(1), settings or {}, is_optimized=is_optimized)

    def __init__(
        self,
        node: int,
        controllers: Sequence[int],
        settings: Mapping[str, object],
        *,
        is_optimized: bool = False,
        detours: int = 0,
    ) -> None:
        version = os.environ.get("ACEMQ_KAFKA_VERSION", "4.4")
        self.version = RELEASES.get(version, version)
        self._java = _java(self.version, "kafka", is_optimized=is_optimized)
        self._cluster_id = f"cluster{controllers[0]:014d}w"
        super().__init__()
        self.ports = dict(zip(_PROTOCOLS, free_ports(len(_PROTOCOLS)), strict=True))
        (self.dead_port,) = free_ports(1)
        self.detours = [Detour(*free_ports(2)) for _ in range(detours)]
        self.port = self.ports["PLAIN"]
        self.address = f"{LOOPBACK}:{self.port}"
        self.ca_file = str(self.home / "ca.pem")
        self.client_file = str(self.home / "client.pem")
        """A client certificate with its key."""
        whole = {**self._network(node, controllers), **self._security(), **self._storage(len(controllers)), **settings}
        (self.home / "server.properties").write_text("".join(f"{name}={value}\n" for name, value in whole.items()))

    @property
    def url(self) -> str:
        return f"kafka://{self.address}"

    def url_of(self, user: str, password: str = PASSWORD) -> str:
        return f"kafka://{user}:{password}@{LOOPBACK}:{self.ports['SASL']}"

    def tool(self, name: str, *arguments: str, stdin: str = "") -> str:
        """Run a class of `org.apache.kafka.tools` against this node, and return its output."""
        has_old_place = name == "ConsoleProducer" and self.version.startswith("3.")
        package = "kafka.tools" if has_old_place else "org.apache.kafka.tools"
        return self._run(f"{package}.{name}", "--bootstrap-server", self.address, *arguments, stdin=stdin)

    def start(self) -> None:
        if not (self.home / "data").exists():
            users = [f"--add-scram=SCRAM-SHA-{bits}=[name={ADMIN},password={PASSWORD}]" for bits in (256, 512)]
            self._run("kafka.tools.StorageTool", "format", "-t", self._cluster_id, "-c", "server.properties", *users)
        super().start()

    def _run(self, *arguments: str, stdin: str = "") -> str:
        command = [*self._java, *arguments]
        done = subprocess.run(
            command, cwd=self.home, input=stdin, capture_output=True, text=True, timeout=120, check=False
        )
        if done.returncode != 0:
            raise RuntimeError(f"{arguments[0]} ended with {done.returncode}:\n{done.stderr[-2000:]}")
        return done.stdout

    def _network(self, node: int, controllers: Sequence[int]) -> dict[str, object]:
        def listed(ports: Mapping[str, int]) -> str:
            return ",".join(f"{name}://{LOOPBACK}:{port}" for name, port in ports.items())

        detours = {f"DETOUR{number}": each for number, each in enumerate(self.detours)}
        protocols = _PROTOCOLS | dict.fromkeys(("CONTROLLER", *detours), "PLAINTEXT")
        bound = {name: each.node_port for name, each in detours.items()}
        advertised = {name: each.proxy_port for name, each in detours.items()}
        return {
            "process.roles": "broker,controller",
            "node.id": node,
            "controller.quorum.voters": ",".join(f"{at}@{LOOPBACK}:{port}" for at, port in enumerate(controllers)),
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "PLAIN",
            "listeners": listed(self.ports | bound | {"CONTROLLER": controllers[node]}),
            "advertised.listeners": listed(self.ports | advertised | {"ASTRAY": self.dead_port}),
            "listener.security.protocol.map": ",".join(map(":".join, protocols.items())),
            "num.network.threads": 2,
            "group.initial.rebalance.delay.ms": 0,
            "group.min.session.timeout.ms": 1_000,
        }

    def _security(self) -> dict[str, object]:
        authority = trustme.CA()
        authority.cert_pem.write_to_path(self.ca_file)
        authority.issue_cert("shop.test").private_key_and_cert_chain_pem.write_to_path(self.client_file)
        issued = authority.issue_cert(LOOPBACK)
        key = serialization.load_pem_private_key(issued.private_key_pem.bytes(), None).private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
        (self.home / "server.pem").write_bytes(key + issued.cert_chain_pems[0].bytes())
        users = " ".join(f'user_{name}="{PASSWORD}"' for name in (ADMIN, GUEST, NEIGHBOUR))
        modules = {
            "plain": f"plain.PlainLoginModule required {users}",
            "scram-sha-512": "scram.ScramLoginModule required",
            "oauthbearer": 'oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node"',
        }
        return {
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.home / "server.pem",
            "sasl.enabled.mechanisms": ",".join(modules).upper(),
            **{f"listener.name.sasl.{way}.sasl.jaas.config": f"{_LOGIN_MODULES}.{modules[way]};" for way in modules},
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.ca_file,
            "listener.name.strict.ssl.client.auth": "required",
            "listener.name.strict.sasl.enabled.mechanisms": "SCRAM-SHA-256",
            "listener.name.strict.scram-sha-256.sasl.jaas.config": f"{_LOGIN_MODULES}.{modules['scram-sha-512']};",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": f"User:ANONYMOUS;User:{ADMIN}",
        }

    def _storage(self, nodes: int) -> dict[str, object]:
        return {
            "log.dirs": self.home / "data",
            "log.index.size.max.bytes": 65_536,
            "log.cleaner.dedupe.buffer.size": 8_000_000,
            "default.replication.factor": nodes,
            "min.insync.replicas": nodes // 2 + 1,
            "offsets.topic.replication.factor": nodes,
            "offsets.topic.num.partitions": nodes,
            "transaction.state.log.replication.factor": nodes,
            "transaction.state.log.min.isr": 1,
            "transaction.state.log.num.partitions": 1,
        }

    def _command(self) -> list[str]:
        return [*self._java, "kafka.Kafka", "server.properties"]

    def _answers(self) -> bool:
        try:
            with socket.create_connection((LOOPBACK, self.port), timeout=2) as probe:
                probe.sendall(_ASK_FOR_VERSIONS)
                return bool(probe.recv(4))
        except OSError:
            return False


class KafkaCluster(Server):
    """Three nodes. A topic has three replicas, and a new group waits 3 s for its members, as in production."""

    def __init__(self, *, detours: int = 0) -> None:
        """`detours`: the number of clients that reach each node through a proxy of their own."""
        controllers, settings = free_ports(3), {"group.initial.rebalance.delay.ms": 3_000}
        self.nodes = [Kafka(node, controllers, settings, detours=detours) for node in range(3)]
        self.address = ",".join(node.address for node in self.nodes)

    @property
    def url(self) -> str:
        return f"kafka://{self.address}"

    def start(self) -> None:
        with ThreadPoolExecutor() as threads:  # No node answers before a majority runs.
            list(threads.map(Kafka.start, [node for node in self.nodes if not node.is_running()]))

    def kill(self) -> None:
        for node in filter(Kafka.is_running, self.nodes):
            node.kill()

    def stop(self) -> None:
        self.kill()  # The last node would wait for a majority to let it go.

    def discard(self) -> None:
        for node in self.nodes:
            node.discard()

    def is_running(self) -> bool:
        return any(node.is_running() for node in self.nodes)


class MirrorMaker(LocalServer):
    """MirrorMaker 2, which copies from the node `old` to the node `new`. It looks for changes every second."""

    def __init__(self, old: Kafka, new: Kafka, properties: str) -> None:
        self._java = _java(MIRROR_RELEASE, "mirrormaker")
        self._target = new
        super().__init__()
        own_topics = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.")
        stores = ("offset.storage.", "status.storage.", "config.storage.")
        rounds = ("refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets")
        settings = {
            "clusters": "old,new",
            "old.bootstrap.servers": old.address,
            "new.bootstrap.servers": new.address,
            "old->new.enabled": "true",
            "emit.heartbeats.enabled": "false",
            "offset.storage.partitions": 1,
            "status.storage.partitions": 1,
            "offset.flush.interval.ms": 1_000,
            **{f"{each}replication.factor": 1 for each in (*own_topics, *stores)},
            **{f"{each}.interval.seconds": 1 for each in rounds},
        }
        lines = "".join(f"{name}={value}\n" for name, value in settings.items())
        (self.home / "mirror.properties").write_text(lines + properties)

    @property
    def url(self) -> str:
        return self._target.url

    def _command(self) -> list[str]:
        return [*self._java, "org.apache.kafka.connect.mirror.MirrorMaker", "mirror.properties"]

    def _answers(self) -> bool:
        """It has no port. A test waits for its copies instead."""
        return True
