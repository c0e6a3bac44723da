"""RabbitMQ, a private node of it: quorum queues, which are the library's choice, and classic ones."""

import pytest

from tests.foreign.client import Wire
from tests.services import RabbitMQ
from tests.transports.rabbitmq.conformance import OnRabbitMQ
from tests.transports.rabbitmq.conformance import node as node


@pytest.mark.full
@pytest.mark.ci
class TestQuorum(OnRabbitMQ):
    label = "rabbitmq"
    length_slack = 1


@pytest.mark.full
class TestClassic(OnRabbitMQ):
    label = "rabbitmq, classic queues"
    queues = {"type": "classic"}  # noqa: RUF012 (a TypedDict that nobody changes)


@pytest.mark.parametrize("raw", [b"\x80\x00\xc8ab", b"\x20\x00\x00\x00\x00\x04\x01a?x"], ids=["a property", "a header"])
@pytest.mark.full
@pytest.mark.ci
def test_the_broker_refuses_a_malformed_message(node: RabbitMQ, raw: bytes) -> None:
    """Hence no hook for one: nobody can put it there."""
    wire = Wire(node.url)
    try:
        with pytest.raises(AssertionError, match=r"Connection\.Close"):
            wire.put_properties("nowhere", b"x", raw)
    finally:
        wire.hang_up()
