"""`Receipt`: the result of a confirmed publish."""

from datetime import timedelta

import msgspec

from acemq.errors import BatchEncodeError, BatchPublishError, EncodeError


class Receipt(msgspec.Struct, frozen=True):
    """Proof that the broker has confirmed the message and, unless `mandatory=False`, routed it."""

    message_id: str
    exchange: str
    routing_key: str
    routed: bool | None
    """True. `None`: not known, because of `mandatory=False`, or because `forward` has used the outbox of `once`."""
    took: timedelta
    """Time from the write to the confirm, without waits before it, such as for a permit."""


def receipts_or_raise(results: list[Receipt | Exception]) -> list[Receipt]:
    """Return the receipts of a batch. Raises `BatchPublishError` if a message has none."""
    failures = [result for result in results if isinstance(result, Exception)]
    if any(isinstance(each, EncodeError) for each in failures):
        raise BatchEncodeError(results) from failures[0]
    if failures:
        raise BatchPublishError(results) from failures[0]
    return [result for result in results if isinstance(result, Receipt)]
