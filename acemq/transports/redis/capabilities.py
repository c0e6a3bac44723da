"""The capabilities of the transport, and what the server keeps as it is configured."""

from collections.abc import Iterator

from acemq._drivers.redis import RedisFacts
from acemq.core.security.exposure import exposure_notes
from acemq.core.transport import FOREVER, Capabilities
from acemq.transports.base.options import lease_terms

from .options import RedisOptions

_POWER_FAILURE = {
    "always": "confirmed messages survive a power failure",
    "everysec": "a power failure can lose the confirmed messages of the last two seconds",
    "no": "a power failure loses the confirmed messages that the operating system has not written yet",
    "unknown": "CONFIG GET is forbidden, so ask the operator what a power failure loses",
}


def capabilities_for(options: RedisOptions, facts: RedisFacts | None) -> Capabilities:
    """`facts` is `None` before the first connection."""
    return Capabilities(
        transport="redis",
        durable=facts is None or facts.has_aof,
        ordering="fifo",
        ordered_queues=True,
        requeue_place="head",
        unroutable="told",
        publish_delay=FOREVER,
        requeue_delay=FOREVER,
        requeue_rewrites=True,
        expiry=True,
        priorities=10,
        lease=lease_terms(options.lease),
        fenced=True,
        counts_deliveries=True,
        exclusive=True,
        max_length=True,
        max_message=options.max_message,
        depth="exact",
        notes=() if facts is None else tuple(_notes(options, facts)),
    )


def _notes(options: RedisOptions, facts: RedisFacts) -> Iterator[str]:
    if facts.has_aof:
        yield f"appendfsync {facts.appendfsync}: {_POWER_FAILURE.get(facts.appendfsync, 'an unknown setting')}."
    elif facts.appendonly == "no":
        yield "appendonly no: a crash of the server loses all messages since its last snapshot."
    else:
        yield "appendonly unknown: the server does not say what a crash loses."
    if options.replicas:
        yield f"Replicas: {facts.replicas}. A publish is confirmed when {options.replicas} of them have it."
    elif facts.replicas:
        yield f"Replicas: {facts.replicas}. A failover loses the confirmed messages that were not replicated yet."
    else:
        yield "Replicas: 0."
    if not facts.keeps_lasting_keys:
        yield f"maxmemory-policy {facts.eviction}: the server can delete messages when its memory is full."
    yield from exposure_notes(options.tls)
