"""After the same work, Prometheus and a receiver of OTLP have the same series and counts as with `f29e087`."""

import os
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from prometheus_client.parser import text_string_to_metric_families

from tests.released.metering import MANY
from tests.services.server import LOOPBACK, free_ports

PROGRAM = Path(__file__).with_name("metering.py").read_text()
ROOT = Path(__file__).parents[2]
POLLED = ("acemq.queue.depth", "acemq.job.lag")
"""Gauges that a task fills in the background, so a collection may come before their first value."""
ADDED = ("acemq.dead.letters.total", "acemq.queue.lag")
"""Metrics that the release lacks. It also has no counters at 0."""


def run(folder, how, port):
    command, environment = [sys.executable, "-c", PROGRAM, how, str(port)], {**os.environ, "no_proxy": LOOPBACK}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=50, check=False)
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    return done.stdout


def scrapes(folder):
    """The samples of each scrape. Of those that depend on time, only the name and labels."""
    return [
        {
            (sample.name, family.type, *comparable(sample.labels.items())): None if is_timed(sample) else sample.value
            for family in text_string_to_metric_families(text)
            for sample in family.samples
            if sample.name.startswith("acemq") and not sample.name.replace("_", ".").startswith(POLLED + ADDED)
            if family.type != "counter" or sample.value
        }
        for text in run(folder, "port", *free_ports(1)).split("\f")[:-1]
    ]


def comparable(tags):
    return sorted((name, "an id" if name == "worker" else value) for name, value in tags)


def is_timed(sample):
    return sample.name.endswith(("_seconds_sum", "_seconds_bucket")) and sample.labels.get("le") != "+Inf"


@pytest.mark.full
def test_a_scrape_of_the_metrics_port_has_the_same_series_and_counts(releases):
    before, now = scrapes(releases["f29e087"]), scrapes(ROOT)

    assert now == before
    totals = [sum(value for key, value in each.items() if key[0] == "acemq_publish_total") for each in now]
    assert totals == [MANY + 116, MANY + 116, MANY + 119, MANY + 120]
    assert {"acemq_job_run_duration_seconds_count", "acemq_consume_attempts_bucket"} <= {key[0] for key in now[-1]}
    ones = {key[0] for key, value in now[-1].items() if value == 1}
    assert {"acemq_consume_in_flight", "acemq_transport_connected", "acemq_job_running"} <= ones


def exports(folder, how):
    """The points of each request, by the path to which it was sent."""
    received = {"/cumulative": [], "/delta": []}

    class Receiver(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            received[self.path].append(sorted(points(ExportMetricsServiceRequest.FromString(body))))
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_):
            pass

    with HTTPServer((LOOPBACK, 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            run(folder, how, server.server_port)
        finally:
            server.shutdown()
    return received


def points(request):
    (resource,) = request.resource_metrics
    (scope,) = resource.scope_metrics
    for metric in (each for each in scope.metrics if each.name not in POLLED + ADDED):
        data = getattr(metric, kind := metric.WhichOneof("data"))
        for point in data.data_points:
            tags = comparable((tag.key, tag.value.string_value) for tag in point.attributes)
            if kind == "gauge":
                yield metric.name, tags, scope.scope.name, metric.unit, point.WhichOneof("value"), point.as_int
                continue
            assert 0 < point.start_time_unix_nano <= point.time_unix_nano
            if kind == "sum" and data.is_monotonic and not point.as_int:
                continue
            if kind == "sum":
                value = (data.is_monotonic, point.WhichOneof("value"), point.as_int)
            elif metric.unit == "s":
                value = (point.count, sum(point.bucket_counts), *point.explicit_bounds)
            else:
                value = (point.count, point.sum, point.min, point.max, *point.bucket_counts, *point.explicit_bounds)
            yield metric.name, tags, scope.scope.name, metric.unit, data.aggregation_temporality, value


@pytest.fixture(scope="module")
def released_exports(releases):
    return exports(releases["f29e087"], "sdk")


@pytest.mark.full
@pytest.mark.parametrize("how", ["sdk", "fast"])
def test_otlp_has_the_same_series_and_counts_cumulative_and_as_deltas(released_exports, how):
    now = exports(ROOT, how)

    assert now == released_exports
    published = {
        path: [sum(point[-1][0] for point in each if point[0] == "acemq.publish.duration") for each in requests]
        for path, requests in now.items()
    }
    assert published == {
        "/cumulative": [MANY + 116, MANY + 116, MANY + 119, MANY + 120],
        "/delta": [MANY + 116, 0, 3, 1],
    }
