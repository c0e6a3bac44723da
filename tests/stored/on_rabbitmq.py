"""What releases have left on RabbitMQ, which has no dump."""

from tests.foreign.client import Foreign

_QUEUES = {
    "in": {"x-dead-letter-exchange": "acemq.dlx", "x-dead-letter-routing-key": "in.dlq", "x-queue-type": "quorum"},
    "in.retry.2s": {"x-dead-letter-exchange": "acemq.retry", "x-dead-letter-routing-key": "in", "x-message-ttl": 2000},
    "in.dlq": {},
    "in.parked": {},
}
_BINDINGS = {"in": "acemq.retry", "in.dlq": "acemq.dlx", "in.parked": "acemq.dlx"}
_ID = "a9e4f554-e7b7-42ff-8159-56282200eabf"
_HEADERS = {
    "x-acemq-id": _ID,
    "x-acemq-type": "in",
    "x-acemq-version": 1,
    "x-acemq-correlation": _ID,
    "x-acemq-attempt": 2,
    "x-acemq-first-seen": 1799138975284,
    "x-acemq-origin": "acemq@shop",
}


def leave_a_retry(url: str) -> None:
    """Declare `in` as the first release did, without types for its other queues. A message waits 2 s for its retry."""
    with Foreign(url) as foreign:
        for queue, arguments in _QUEUES.items():
            foreign.declare(queue, **arguments)
        for queue, exchange in _BINDINGS.items():
            foreign.declare_exchange(exchange, "direct")
            foreign.bind(queue, exchange, queue)
        foreign.put("in.retry.2s", b"7", _HEADERS, content_type="application/json", delivery_mode=2, message_id=_ID)


def leave_a_prefetch_mark(url: str, partition: str) -> None:
    """Leave the mark with which 0.9 notes a prefetch of 11."""
    with Foreign(url) as foreign:
        for part in ("", ":sum", ":1", ":2", ":8"):
            foreign.declare_exchange(f"acemq.owner.{partition}:prefetch{part}", "fanout")
