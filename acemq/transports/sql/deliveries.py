"""Makes deliveries of fetched rows."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

from acemq._drivers.sql.statements import Row, decode_text
from acemq.core.headers import ID, NONE, Headers, from_text
from acemq.core.transport import Delivery
from acemq.transports.base.subscription import LeaseHolder

from .publish import StoredProperties, decode_properties
from .settle import DeliveryHandle

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def _message_id_in(headers: Headers) -> str | None:
    found = headers.get(ID)
    return found if isinstance(found, str) else None


def to_deliveries(
    rows: Sequence[Row], queue: str, queue_id: int, fetch_id: str, holder: LeaseHolder, until: float
) -> dict[DeliveryHandle, Delivery]:
    deliveries: dict[DeliveryHandle, Delivery] = {}
    for row in rows:
        handle = DeliveryHandle(row[0], fetch_id, queue_id, holder=holder, until=until)
        deliveries[handle] = _to_delivery(row, queue, handle)
    return deliveries


def _to_delivery(row: Row, queue: str, handle: DeliveryHandle) -> Delivery:
    _, token, _, written_at, exchange, routing_key, headers_text, properties_text, body, _ = row
    fault = None
    headers: Headers = NONE
    enqueued_at = expires_in = None
    try:
        enqueued_at = _EPOCH + timedelta(0, 0, written_at)  # microseconds; the keyword argument takes twice as long
        headers = from_text(headers_text)
        properties = decode_properties(properties_text)
        if properties.expires_in is not None:
            expires_in = timedelta(microseconds=properties.expires_in)
    except (ValueError, OverflowError) as error:
        properties = StoredProperties()
        fault = f"its row cannot be read: {error}"
    return Delivery(
        queue=queue,
        body=body,
        headers=headers,
        message_id=properties.message_id or _message_id_in(headers),
        content_type=properties.content_type,
        exchange=exchange if type(exchange) is str else decode_text(exchange),
        routing_key=routing_key if type(routing_key) is str else decode_text(routing_key),
        reply_to=properties.reply_to,
        redelivered=token > 1,
        deliveries=token,
        fence=token,
        lease_until=handle.until,
        enqueued_at=enqueued_at,
        priority=properties.priority,
        expires_in=expires_in,
        arrived_at=None if expires_in is None else datetime.now(UTC),
        ordering_key=properties.ordering_key,
        fault=fault,
        receipt=handle,
    )
