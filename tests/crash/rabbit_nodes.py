"""A cluster of RabbitMQ nodes that a test may kill."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from tests.conftest import StartRabbitMQ
from tests.services import LocalRabbitMQ, RabbitMQ


@pytest.fixture
def cluster(start_rabbitmq: StartRabbitMQ) -> Iterator[list[RabbitMQ]]:
    first = start_rabbitmq()
    if not isinstance(first, LocalRabbitMQ):
        pytest.skip("a cluster needs the rabbitmq-server of this machine")
    with ExitStack() as stack:
        nodes: list[RabbitMQ] = [first]
        for _ in range(2):
            node = LocalRabbitMQ({})
            node.join(first)
            nodes.append(stack.enter_context(node))
        yield nodes
