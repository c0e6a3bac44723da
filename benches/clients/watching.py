"""Sets up an OpenTelemetry SDK as `Task.promises` asks. Its exporter discards the spans."""

from collections.abc import Sequence

TRACING, SOME_TRACING = "tracing", "1 % of traces"
METRICS, FAST_METRICS = "metrics", "fast metrics"


def watch(promises: Sequence[str]) -> None:
    if TRACING in promises or SOME_TRACING in promises:
        _trace(1 if TRACING in promises else 0.01)
    if METRICS in promises or FAST_METRICS in promises:
        from opentelemetry import metrics
        from opentelemetry.sdk.metrics import MeterProvider
        from opentelemetry.sdk.metrics.export import InMemoryMetricReader

        metrics.set_meter_provider(MeterProvider([InMemoryMetricReader()]))
    if FAST_METRICS in promises:
        import acemq

        acemq.use_fast_metrics()


def _trace(share: float) -> None:
    from opentelemetry import trace
    from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
    from opentelemetry.sdk.trace.export import BatchSpanProcessor, SpanExporter, SpanExportResult
    from opentelemetry.sdk.trace.sampling import ParentBasedTraceIdRatio

    class Nowhere(SpanExporter):
        def export(self, spans: Sequence[ReadableSpan]) -> SpanExportResult:
            return SpanExportResult.SUCCESS

    tracing = TracerProvider(ParentBasedTraceIdRatio(share))
    tracing.add_span_processor(BatchSpanProcessor(Nowhere(), max_queue_size=100_000))
    trace.set_tracer_provider(tracing)
