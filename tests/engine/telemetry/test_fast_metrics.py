"""Metrics that acemq counts by itself reach every reader as if the SDK had counted them."""

import os
import random
import subprocess
import sys
import threading
from dataclasses import dataclass
from types import SimpleNamespace

import pytest
from opentelemetry import metrics
from opentelemetry.sdk.metrics import Counter, Histogram, MeterProvider, export
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.metrics.view import (
    DropAggregation,
    ExplicitBucketHistogramAggregation,
    ExponentialBucketHistogramAggregation,
    View,
)
from opentelemetry.sdk.trace import TracerProvider

import acemq
from acemq import ConfigurationError, MemoryJobStore, Topology
from acemq.engine.telemetry.meter import MAX_BUFFERED_SERIES, MAX_BUFFERED_VALUES, BufferedMeter
from acemq.jobs import Jobs
from tests.engine.telemetry.meters import points
from tests.engine.telemetry.meters import provide as provide
from tests.engine.telemetry.meters import sdk_calls as sdk_calls
from tests.support.tiers import full_after
from tests.support.waiting import until

DELTA = dict.fromkeys((Counter, Histogram), AggregationTemporality.DELTA)
BUCKETS = (1, 2, 5)


def values(reader):
    """All that a reader collects, but times."""
    untimed = ("value", "count", "sum", "min", "max", "bucket_counts", "explicit_bounds", "scale")
    return {
        (name, *sorted(point.attributes.items())): [getattr(point, field, None) for field in untimed]
        for name, found in points(reader).items()
        for point in found
    }


async def pass_on(count):
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("orders"))
        await mq.send_many("orders", range(count))
        async with mq.consume("orders", int, ignore) as consumer:
            await until(lambda: consumer.counters.acked == count)


async def ignore(_: object) -> None:
    pass


@pytest.mark.parametrize(("fast", "histogram_calls"), [(True, 0), (False, 300)])
async def test_the_sdk_is_not_called_for_each_message(provide, sdk_calls, fast, histogram_calls):
    provide(reader := InMemoryMetricReader(), fast=fast)

    await pass_on(100)

    assert len([name for name in sdk_calls if name.endswith(".total")]) == 3
    assert len(sdk_calls) == 3 + histogram_calls
    found = points(reader)
    assert {sum(each.value for each in found[f"acemq.{name}.total"]) for name in ("publish", "consume", "settle")} == {
        100
    }
    assert {found[f"acemq.{name}.duration"][0].count for name in ("publish", "consume")} == {100}
    assert found["acemq.consume.in.flight"][0].value == 0


async def test_the_sdk_is_not_called_for_each_job(provide, sdk_calls):
    provide(reader := InMemoryMetricReader())

    async def rest() -> None:
        pass

    async with Jobs(MemoryJobStore()) as jobs:
        task = jobs.task("rest")(rest)
        handles = [await task.enqueue() for _ in range(20)]
        async with jobs.work("default"):
            for handle in handles:
                await handle.wait()

    assert sorted(sdk_calls) == ["acemq.job.enqueued.total", "acemq.job.run.total"]
    found = points(reader)
    assert found["acemq.job.run.total"][-1].value == found["acemq.job.run.duration"][0].count == 20


@pytest.mark.full
def test_the_metrics_port_takes_the_fast_way():
    program = """
import prometheus_client
from opentelemetry import metrics
from acemq.cli.run.metrics import serve_metrics
from acemq.engine.telemetry.meter import BufferedMeter

prometheus_client.start_http_server = print
serve_metrics(9090)
assert BufferedMeter.of(metrics.get_meter_provider()).take_over
"""
    subprocess.run([sys.executable, "-c", program], check=True, capture_output=True, timeout=50)


SETTINGS = {
    "plain": ({}, {}),
    "the aggregation of OTLP": ({}, {Histogram: ExplicitBucketHistogramAggregation()}),
    "other buckets": ({}, {Histogram: ExplicitBucketHistogramAggregation((3, 4))}),
    "no extremes": ({}, {Histogram: ExplicitBucketHistogramAggregation(record_min_max=False)}),
    "exponential buckets": ({}, {Histogram: ExponentialBucketHistogramAggregation()}),
    "a view of buckets": ({"instrument_name": "size", "aggregation": ExplicitBucketHistogramAggregation((3,))}, {}),
    "a view of a name": ({"instrument_name": "size", "name": "renamed"}, {}),
    "a view without tags": ({"instrument_name": "*", "attribute_keys": set()}, {}),
    "a view that drops": ({"instrument_type": Histogram, "aggregation": DropAggregation()}, {}),
}


@pytest.mark.parametrize(("view", "aggregation"), full_after(1, SETTINGS.values()), ids=SETTINGS)
def test_readers_that_collect_at_different_times_get_what_the_sdk_would_give_them(provide, view, aggregation):
    def collected(instruments_of):
        readers = [InMemoryMetricReader(temporality, aggregation) for temporality in (None, DELTA, DELTA)]
        counter, histogram = instruments_of(provide(*readers, views=[View(**view)] if view else []))
        drawn, seen = random.Random(1), []
        for _ in range(12):
            for _ in range(drawn.choice((0, 1, 30, 3 * MAX_BUFFERED_VALUES))):
                tags, value = {"queue": drawn.choice("ab")}, drawn.randrange(-1, 14) / 2
                counter.add(drawn.randrange(3), tags)
                histogram.record(value, tags)
            seen.append(values(drawn.choice(readers)))
        return [*seen, *map(values, readers)]

    assert collected(of_acemq) == collected(of_sdk)


def of_acemq(provider):
    meter = BufferedMeter.of(provider)
    return meter.create_counter("total"), meter.create_histogram("size", buckets=BUCKETS)


def of_sdk(provider):
    meter = provider.get_meter("test")
    return meter.create_counter("total"), meter.create_histogram("size", explicit_bucket_boundaries_advisory=BUCKETS)


@pytest.mark.full
def test_series_beyond_the_limits_are_counted_as_the_sdk_counts_them(provide):
    def collected(instruments_of):
        counter, histogram = instruments_of(provide(reader := InMemoryMetricReader()))
        for number in 2 * [*range(MAX_BUFFERED_SERIES // 2 + 50)]:
            counter.add(1, {"queue": str(number)})
            histogram.record(1, {"queue": str(number)})
        return values(reader)

    assert collected(of_acemq) == collected(of_sdk)


def test_each_delta_begins_where_the_last_one_ended(provide):
    _, histogram = of_acemq(provide(reader := InMemoryMetricReader(DELTA)))

    histogram.record(1, {})
    (first,) = points(reader)["size"]
    histogram.record(1, {})
    (second,) = points(reader)["size"]

    assert first.start_time_unix_nano <= first.time_unix_nano == second.start_time_unix_nano


def test_no_value_is_lost_while_threads_write_and_a_reader_collects(provide):
    counter, histogram = of_acemq(provide(reader := InMemoryMetricReader(DELTA)))
    add, record = counter.series({}), histogram.series({})

    def write():
        for _ in range(20_000):
            add(1)
            record(1)

    threads, seen = [threading.Thread(target=write) for _ in range(4)], []
    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-5)
    try:
        for thread in threads:
            thread.start()
        while any(thread.is_alive() for thread in threads):
            seen.append(points(reader))
    finally:
        sys.setswitchinterval(interval)
    seen.append(points(reader))

    assert sum(point.value for each in seen for point in each.get("total", ())) == 80_000
    assert sum(point.count for each in seen for point in each.get("size", ())) == 80_000


def test_a_tally_calls_the_sdk_only_around_a_collection_and_loses_nothing(provide, sdk_calls):
    tally = BufferedMeter.of(provide(reader := InMemoryMetricReader(DELTA))).create_counts("total")({})
    writer, seen = threading.Thread(target=lambda: [tally.add() for _ in range(50_000)]), []
    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-5)
    try:
        writer.start()
        while writer.is_alive():
            seen.append(points(reader))
    finally:
        sys.setswitchinterval(interval)
    seen.append(points(reader))
    assert sum(point.value for each in seen for point in each.get("total", ())) == 50_000

    sdk_calls.clear()
    for _ in range(1_000):
        tally.add()
    assert sdk_calls == ["total"]
    assert points(reader)["total"][0].value == 1_000


FORKED = """
import os, signal, threading
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from acemq.engine.telemetry.meter import LOCK, BufferedMeter

reader, is_held, is_forking = InMemoryMetricReader(), threading.Event(), threading.Event()
counter = BufferedMeter.of(provider := MeterProvider([reader])).create_counter("total")
os.register_at_fork(before=is_forking.set)

def hold():
    with LOCK:
        is_held.set()
        is_forking.wait()

threading.Thread(target=hold).start()
is_held.wait()
if not os.fork():
    signal.alarm(30)
    for _ in range(3):
        counter.add(1, {})
    os._exit(reader.get_metrics_data().resource_metrics[0].scope_metrics[0].metrics[0].data.data_points[0].value)
print(os.waitstatus_to_exitcode(os.wait()[1]))
"""


@pytest.mark.full
@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system does not fork")
def test_a_child_counts_although_a_thread_handed_values_over_at_the_fork():
    done = subprocess.run([sys.executable, "-c", FORKED], check=True, capture_output=True, text=True, timeout=50)

    assert done.stdout == "3\n"


def test_a_reader_that_is_added_later_gets_the_histograms(provide):
    provider = provide()
    _, histogram = of_acemq(provider)
    provider.add_metric_reader(reader := InMemoryMetricReader())

    histogram.record(1, {})

    assert points(reader)["size"][0].count == 1


@pytest.mark.parametrize("amounts", [2, 3])
def test_the_first_amount_keeps_its_exemplar_and_those_that_have_waited_get_none(provide, amounts):
    counter, histogram = of_acemq(provide(reader := InMemoryMetricReader(), fast=False))
    for _ in range(amounts):
        counter.add(1, {"in": "no span"})

    with TracerProvider(shutdown_on_exit=False).get_tracer("test").start_as_current_span("work") as span:
        counter.add(1, {"in": "the span"})
        histogram.record(1, {"in": "the span"})
        found = points(reader)

    ours = [span.get_span_context().span_id]
    spans = [[each.span_id for each in point.exemplars] for point in (*found["total"], *found["size"])]
    assert spans == [[], ours, ours]


async def test_a_provider_that_is_set_after_a_connection_serves_the_next_one(provide):
    await pass_on(3)
    provide(reader := InMemoryMetricReader())

    await pass_on(5)

    assert points(reader)["acemq.consume.total"][-1].value == 5


async def test_the_call_is_refused_too_early_and_too_late_and_may_be_repeated(provide):
    with pytest.raises(ConfigurationError, match="after set_meter_provider"):
        acemq.use_fast_metrics()
    provide(fast=False)
    await pass_on(1)
    with pytest.raises(ConfigurationError, match="before you connect"):
        acemq.use_fast_metrics()

    provide(reader := InMemoryMetricReader())
    await pass_on(1)
    acemq.use_fast_metrics()

    assert [point.count for point in points(reader)["acemq.consume.duration"]] == [1]


@dataclass
class Wrapper(metrics.MeterProvider):
    """It has no hash, like the provider of Pydantic Logfire."""

    provider: MeterProvider

    def get_meter(self, name):
        return self.provider.get_meter(name)


async def test_a_provider_without_a_hash_gets_the_gauges_of_connections_and_workers(provide, monkeypatch):
    other = Wrapper(provide(reader := InMemoryMetricReader(), fast=False))
    monkeypatch.setattr(metrics, "get_meter_provider", lambda: other)

    async with acemq.connect("memory://"), Jobs(MemoryJobStore()) as jobs:
        jobs.task("ignore")(ignore)
        async with jobs.work("default"):
            assert {"acemq.transport.connected", "acemq.job.concurrency"} <= points(reader).keys()


@pytest.mark.parametrize("name", ["HistogramDataPoint", "Metric", "ScopeMetrics", "AggregationTemporality"])
async def test_an_sdk_that_has_changed_fills_the_histograms_itself(provide, monkeypatch, caplog, name):
    monkeypatch.setattr(export, name, lambda: None)  # the SDK's own modules keep the real class
    provide(reader := InMemoryMetricReader())

    await pass_on(3)

    assert points(reader)["acemq.consume.duration"][0].count == 3
    assert "does not know this meter provider" in caplog.text


async def test_an_sdk_whose_readers_collect_in_another_way_fills_the_histograms_itself(provide, monkeypatch, caplog):
    def keep_the_first(reader, collect):
        reader._collect = reader._collect or collect

    monkeypatch.setattr(export.MetricReader, "_set_collect_callback", keep_the_first)
    provide(reader := InMemoryMetricReader())

    await pass_on(3)

    assert points(reader)["acemq.consume.duration"][0].count == 3
    assert "its readers do not get the histograms" in caplog.text


async def test_a_disabled_sdk_is_no_reason_for_a_warning(provide, monkeypatch, caplog):
    monkeypatch.setenv("OTEL_SDK_DISABLED", "true")
    provide(reader := InMemoryMetricReader())

    await pass_on(3)

    assert (points(reader), caplog.text) == ({}, "")


async def test_a_disabled_meter_has_no_histograms(provide):
    provide(reader := InMemoryMetricReader(), _meter_configurator=lambda _: SimpleNamespace(is_enabled=False))

    await pass_on(3)

    assert points(reader) == {}


async def test_an_unknown_provider_fills_the_histograms_itself(provide, monkeypatch, caplog):
    provider = provide(reader := InMemoryMetricReader(), fast=False)

    other = Wrapper(provider)
    monkeypatch.setattr(metrics, "get_meter_provider", lambda: other)
    acemq.use_fast_metrics()
    await pass_on(3)

    assert "does not know this meter provider" in caplog.text
    assert points(reader)["acemq.consume.duration"][0].count == 3


def test_without_an_sdk_no_amount_waits_as_the_api_may_pass_it_on_to_a_later_one(monkeypatch):
    added = []
    monkeypatch.setattr(metrics.NoOpCounter, "add", lambda _, amount, *__: added.append(amount))
    counter, _ = of_acemq(metrics.NoOpMeterProvider())

    for _ in range(3):
        counter.add(1, {})

    assert added == [1, 1, 1]
