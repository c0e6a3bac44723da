"""The rules and the dashboard against what `acemq run --metrics-port` serves."""

import json
import os
import re
import subprocess
import sys
from datetime import timedelta
from http.client import HTTPConnection

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families

from tests.monitoring.shop import ODD_TYPE
from tests.services import Prometheus, free_ports, promtool
from tests.services.prometheus import RULES
from tests.services.server import LOOPBACK
from tests.support.waiting import LIMIT_SECONDS, until

pytestmark = [pytest.mark.usefixtures("needs_prometheus"), pytest.mark.full]

DASHBOARD = json.loads(RULES.with_name("grafana-dashboard.json").read_text())
EXPRESSIONS = [rule["expr"] for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]


def scrape(port):
    connection = HTTPConnection(LOOPBACK, port, timeout=LIMIT_SECONDS)
    try:
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()
    except ConnectionError:
        return ""
    finally:
        connection.close()


def samples(port):
    return [sample for family in text_string_to_metric_families(scrape(port)) for sample in family.samples]


@pytest.fixture
async def port(tmp_path):
    (port,) = free_ports(1)
    command = [sys.executable, "-m", "acemq", "run", "tests.monitoring.shop:app", "--metrics-port", str(port)]
    with subprocess.Popen(command, cwd=tmp_path, env=os.environ | {"PYTHONPATH": str(RULES.parents[1])}) as program:  # noqa: ASYNC220
        try:
            late = {"acemq_outbox_oldest_seconds", "acemq_ordered_halted", "acemq_job_running"}
            await until(lambda: late <= {each.name for each in samples(port)})
            yield port
        finally:
            program.kill()


async def test_each_metric_and_label_of_the_rules_is_there_before_any_work(port):
    found = samples(port)
    for expression in EXPRESSIONS:
        grouped = ",".join(re.findall(r"by \((.+?)\)", expression))
        labels = {*re.findall(r"\w+", grouped), *re.findall(r"(\w+)[=!]~?[\"`]", expression)} - {"job"}
        for name in re.findall(r"(?<!:)\bacemq_\w+", expression):
            series = [each for each in found if each.name == name]
            assert {each.value for each in series} == {name == "acemq_transport_connected"}, name
            assert all(labels <= each.labels.keys() for each in series), name


async def test_promtool_finds_no_fault_in_a_scrape_and_a_label_keeps_its_text(port, tmp_path):
    (tmp_path / "work").touch()
    await until(lambda: "acemq_job_run_duration" in scrape(port))
    await until(lambda: ODD_TYPE in {each.labels.get("message_type") for each in samples(port)})

    done = promtool("check", "metrics", stdin=scrape(port))

    assert (done.returncode, done.stdout) == (0, "")


def as_grafana_sends(expression, queues):
    """A variable with several values becomes a regular expression in a string, so its dots get two backslashes."""
    pattern = "|".join(queues).replace(".", "\\\\.") or ".*"
    return expression.replace("$__rate_interval", "1m").replace("$queue", f"({pattern})")


@pytest.mark.full
async def test_the_first_dead_letter_fires_and_each_query_of_the_dashboard_has_series(port, tmp_path):
    queries = [target["expr"] for panel in DASHBOARD["panels"] for target in panel.get("targets", ())]
    variable = DASHBOARD["templating"]["list"][1]
    assert variable["multi"]  # otherwise Grafana does not escape the values
    selector, label = re.fullmatch(r"label_values\((.+), (\w+)\)", variable["query"]).groups()

    with Prometheus.obtain([port], interval=timedelta(milliseconds=500)) as prometheus:
        await until(lambda: prometheus.query("queue:acemq_queue_lag_seconds:max"))
        assert prometheus.alerts() == []
        (tmp_path / "work").touch()
        await until(prometheus.alerts)
        assert [(each["alertname"], each["queue"]) for each in prometheus.alerts()] == [
            ("AcemqDeadLetters", "shop.orders")
        ]

        queues = sorted({labels[label] for labels, _ in prometheus.query(selector)})
        assert {"shop.orders", "shop.mail"} <= set(queues)
        sent = [as_grafana_sends(query, chosen) for query in queries for chosen in ((), queues)]
        await until(lambda: all(map(prometheus.query, sent)))
