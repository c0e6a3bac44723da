"""The servers in containers, against a stand-in for the engine that starts nothing."""

import json
import os
import socketserver
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest

from tests.services.databases import DockerMariaDB, DockerPostgreSQL
from tests.services.rabbitmq import DockerRabbitMQ
from tests.support.lacking import CannotBeHad
from tests.support.waiting import LIMIT_SECONDS

ROOT = Path(__file__).parents[2]
START_EACH = """
from tests.services.docker import DockerServer

for kind in DockerServer.__subclasses__():
    try:
        kind({}).start()
    except Exception as error:
        print(error)
"""


class Engine(BaseHTTPRequestHandler):
    def do_GET(self):
        self._answer(200, [] if "/containers/json" in self.path else {"ApiVersion": "1.44"})

    def do_POST(self):
        self.server.asked_for.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self._answer(500, {"message": "the stand-in starts nothing"})

    def _answer(self, status, reply):
        body = json.dumps(reply).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture
def engine():
    # Not in `tmp_path`, as the path of a socket has about 100 bytes at most.
    with (
        tempfile.TemporaryDirectory(prefix="acemq-") as folder,
        socketserver.ThreadingUnixStreamServer(f"{folder}/engine", Engine) as server,
    ):
        server.asked_for = []
        (thread := threading.Thread(target=server.serve_forever, args=[0.01])).start()
        yield server
        server.shutdown()
        thread.join()


def start_each(docker_host, home):
    environment = os.environ | {"DOCKER_HOST": docker_host, "HOME": str(home)}
    command = [sys.executable, "-c", START_EACH]
    return subprocess.check_output(command, cwd=ROOT, env=environment, text=True, timeout=LIMIT_SECONDS)


def test_each_container_publishes_on_the_loopback_only(engine, tmp_path):
    start_each(f"unix://{engine.server_address}", tmp_path)

    addresses = {
        each["Image"].partition(":")[0]: [
            bound["HostIp"] for port in each["HostConfig"]["PortBindings"].values() for bound in port
        ]
        for each in engine.asked_for
    }
    assert addresses == {name: ["127.0.0.1"] for name in ("postgres", "mariadb", "rabbitmq")}


@pytest.mark.parametrize("kind", [DockerPostgreSQL, DockerMariaDB, DockerRabbitMQ])
def test_a_container_that_would_need_certificates_is_not_started(kind):
    with pytest.raises(CannotBeHad, match="cannot read the certificates"):
        kind({"ssl_cert": "server.crt"})
