"""A private Prometheus, and its `promtool`."""

import json
import subprocess
from collections.abc import Sequence
from datetime import timedelta
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from tests.services.server import LOOPBACK, LocalServer, free_ports, require_programs

RULES = Path(__file__).parents[2] / "monitoring" / "prometheus-rules.yml"
"""The rules that acemq ships."""
WAIT_SECONDS = 60


def _require_prometheus() -> None:
    require_programs(prometheus="prometheus")
    require_programs(promtool="promtool")  # Since Debian 13, it is a package of its own.


def promtool(*arguments: str | Path, stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Run `promtool`. The result has all its output in `stdout`."""
    _require_prometheus()
    command = ["promtool", *map(str, arguments)]
    return subprocess.run(
        command, input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )


class Prometheus(LocalServer):
    """Scrapes ports of the loopback as the job `acemq`. The first scrape comes about 5 s after the start."""

    @classmethod
    def obtain(
        cls, ports: Sequence[int], *, rules: Sequence[Path] = (RULES,), interval: timedelta = timedelta(seconds=1)
    ) -> Prometheus:
        """A server, not yet started. `interval`: between two scrapes, and between two evaluations of the rules."""
        _require_prometheus()
        return cls(ports, rules, interval)

    def __init__(self, ports: Sequence[int], rules: Sequence[Path], interval: timedelta) -> None:
        super().__init__()
        (self.port,) = free_ports(1)
        every = f"{interval // timedelta(milliseconds=1)}ms"
        targets = [f"{LOOPBACK}:{port}" for port in ports]
        settings = {
            "global": {"scrape_interval": every, "evaluation_interval": every},
            "rule_files": [str(path.resolve()) for path in rules],
            "scrape_configs": [{"job_name": "acemq", "static_configs": [{"targets": targets}]}],
        }
        (self.home / "prometheus.yml").write_text(json.dumps(settings))

    @property
    def url(self) -> str:
        return f"http://{LOOPBACK}:{self.port}"

    def query(self, expression: str) -> list[tuple[dict[str, str], float]]:
        """The labels and the present value of each series."""
        found = self._data(f"query?{urlencode({'query': expression})}")["result"]
        return [(each["metric"], float(each["value"][1])) for each in found]

    def alerts(self, state: str = "firing") -> list[dict[str, str]]:
        """The labels of each alert that is `firing`, or `pending`. Its name is the label `alertname`."""
        return [each["labels"] for each in self._data("alerts")["alerts"] if each["state"] == state]

    def _data(self, path: str) -> Any:
        status, body = self._get(f"/api/v1/{path}")
        if status != 200:
            raise RuntimeError(f"Prometheus answers {status}: {body}")
        return json.loads(body)["data"]

    def _get(self, path: str) -> tuple[int, str]:
        connection = HTTPConnection(LOOPBACK, self.port, timeout=WAIT_SECONDS)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def _command(self) -> list[str]:
        return [
            "prometheus",
            f"--config.file={self.home / 'prometheus.yml'}",
            f"--storage.tsdb.path={self.home / 'data'}",
            f"--web.listen-address={LOOPBACK}:{self.port}",
        ]

    def _answers(self) -> bool:
        try:
            return self._get("/-/ready")[0] == 200
        except OSError, HTTPException:
            return False
