import logging

import sentry_sdk
import structlog
from sentry_sdk.integrations.logging import LoggingIntegration

from acemq import LogContext


def death_in(record):
    event = getattr(record, "acemq", None)
    return event if event and event.name == "acemq.job.dead" else None


def group_deaths(event, hint):
    if death := death_in(hint.get("log_record")):
        cause = type(death.failure).__name__ if death.failure else death.reason
        event["fingerprint"] = [death.task, cause]
        tags = event.setdefault("tags", {})
        tags.update(job=death.message_id, task=death.task, reason=death.reason)
    for kind in ("exception", "threads"):
        for stack in event.get(kind, {}).get("values", ()):
            for frame in stack.get("stacktrace", {}).get("frames", ()):
                frame.pop("vars", None)  # they would show redacted arguments
    return event


def add_job(logger, method, line):
    record = line["_record"]
    if death := death_in(record):
        line.update(job=death.message_id, task=death.task, reason=death.reason)
    elif record.task:
        line.update(job=record.message_id, task=record.task)
    return line


sentry_sdk.init(  # reads SENTRY_DSN
    integrations=[LoggingIntegration(event_level=logging.ERROR)],
    before_send=group_deaths,
)
# Sentry would take Django's line, and drop the death as its duplicate.
logging.getLogger("django.tasks").disabled = True

Formatter = structlog.stdlib.ProcessorFormatter
structlog.configure(
    processors=[Formatter.wrap_for_formatter],
    logger_factory=structlog.stdlib.LoggerFactory(),
)
steps = [
    add_job,
    structlog.stdlib.add_log_level,
    structlog.processors.format_exc_info,
    Formatter.remove_processors_meta,
    structlog.processors.JSONRenderer(),
]
handler = logging.StreamHandler()
handler.addFilter(LogContext())
handler.setFormatter(Formatter(processors=steps))
logging.basicConfig(level=logging.INFO, handlers=[handler], force=True)
