"""The capabilities of the transport."""

from acemq.core.security.exposure import exposure_notes
from acemq.core.transport import Capabilities

from .options import KafkaOptions


def capabilities_for(options: KafkaOptions) -> Capabilities:
    return Capabilities(
        transport="kafka",
        durable=True,
        ordered_queues=True,
        unroutable="checked",
        dead_letter_routes=True,
        counts_deliveries=True,
        exclusive=True,
        max_message=options.max_message,
        depth="ready",
        shares_messages=False,
        free_names=False,
        notes=(
            "Kafka deletes a record at the end of its topic's retention, even if it is unread. Dead letters stay.",
            *exposure_notes(options.tls),
        ),
    )
