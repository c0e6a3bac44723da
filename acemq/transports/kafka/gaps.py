"""The stand-in for deleted records of an ordered queue. See `acemq.core.gaps`."""

from confluent_kafka import TIMESTAMP_NOT_AVAILABLE

from acemq.core.gaps import GAP_CONTENT_TYPE
from acemq.core.transport import Delivery

from .records import Origin


class RecordGap:
    """It waits in a feed at the first missing offset, and so has the methods of a record that a feed uses."""

    def __init__(self, offset: int, text: str) -> None:
        self._offset, self._text = offset, text

    def __len__(self) -> int:
        return 0

    def offset(self) -> int:
        return self._offset

    def key(self) -> None:
        return None

    def timestamp(self) -> tuple[int, int]:
        return TIMESTAMP_NOT_AVAILABLE, -1

    def to_delivery(self, origin: Origin, receipt: object, count: int, *, redelivered: bool) -> Delivery:
        return Delivery(
            queue=origin.queue,
            body=self._text.encode(),
            headers={},
            message_id=f"{origin.id_prefix}{self._offset}:gap",
            content_type=GAP_CONTENT_TYPE,
            exchange=origin.exchange,
            routing_key=origin.routing_key,
            redelivered=redelivered,
            deliveries=count,
            partition=origin.id_prefix,
            fault=self._text,
            receipt=receipt,
        )
