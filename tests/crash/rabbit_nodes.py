"""A cluster of RabbitMQ nodes that a test may kill."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from tests.conftest import StartRabbitMQ
from tests.services import CannotBeHad, LocalRabbitMQ, RabbitMQ


@pytest.fixture
def cluster(start_rabbitmq: StartRabbitMQ) -> Iterator[list[RabbitMQ]]:
    first = start_rabbitmq()
    if not isinstance(first, LocalRabbitMQ):
        raise CannotBeHad("a cluster needs the rabbitmq-server of this machine", packages=["rabbitmq-server"])
    with ExitStack() as stack:
        nodes: list[RabbitMQ] = [first]
        for _ in range(2):
            node = LocalRabbitMQ({})
            node.join(first)
            nodes.append(stack.enter_context(node))
        yield nodes
