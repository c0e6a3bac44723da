"""The spans and metrics that the OpenTelemetry SDK has recorded."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import pytest
from opentelemetry import metrics, trace
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from tests.support.secret import assert_unprinted


@pytest.fixture
def spans(monkeypatch: pytest.MonkeyPatch) -> Iterator[InMemorySpanExporter]:
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(trace, "get_tracer_provider", lambda: provider)
    yield exporter
    for span in exporter.get_finished_spans():
        assert_unprinted(span.to_json(), f"the span {span.name}")
    provider.shutdown()


@pytest.fixture
def reader(monkeypatch: pytest.MonkeyPatch) -> Iterator[InMemoryMetricReader]:
    reader = InMemoryMetricReader()
    provider = MeterProvider(metric_readers=[reader])
    monkeypatch.setattr(metrics, "get_meter_provider", lambda: provider)
    yield reader
    provider.shutdown()


def is_zero_count(metric: Any, point: Any) -> bool:
    return getattr(metric.data, "is_monotonic", False) and point.value == 0


def points(reader: InMemoryMetricReader) -> dict[str, list[tuple[Mapping[str, Any], Any]]]:
    """Tags and value (a histogram's count) of each point, by metric. Without series that have counted nothing."""
    out: dict[str, list[tuple[Mapping[str, Any], Any]]] = {}
    data = reader.get_metrics_data()
    for resource in data.resource_metrics if data else ():
        for scope in resource.scope_metrics:
            assert scope.scope.name == "org.acemq.amqp"
            for metric in scope.metrics:
                out[metric.name] = [
                    (dict(point.attributes or {}), getattr(point, "value", None) or getattr(point, "count", 0))
                    for point in metric.data.data_points
                    if not is_zero_count(metric, point)
                ]
    return {name: found for name, found in out.items() if found}


def seconds(reader: InMemoryMetricReader, metric: str) -> list[float]:
    """The sum of each point of a histogram."""
    data = reader.get_metrics_data()
    scopes = [scope for resource in data.resource_metrics for scope in resource.scope_metrics] if data else []
    found = [each for scope in scopes for each in scope.metrics if each.name == metric]
    return [getattr(point, "sum", 0.0) for each in found for point in each.data.data_points]


def named(spans: InMemorySpanExporter, name: str) -> ReadableSpan:
    found: Sequence[ReadableSpan] = [span for span in spans.get_finished_spans() if span.name == name]
    assert len(found) == 1, [span.name for span in spans.get_finished_spans()]
    return found[0]
