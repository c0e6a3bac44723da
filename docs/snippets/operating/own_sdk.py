from opentelemetry import metrics
from opentelemetry.exporter.prometheus import PrometheusMetricReader
from opentelemetry.sdk.metrics import MeterProvider

import acemq

metrics.set_meter_provider(MeterProvider([PrometheusMetricReader()]))
acemq.use_fast_metrics()
