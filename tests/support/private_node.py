"""The fixture `node`: a RabbitMQ node that the tests of one module share, and may kill."""

import pytest

from tests.conftest import StartRabbitMQ
from tests.services import RabbitMQ


@pytest.fixture(scope="module")
def node(start_rabbitmq_for_module: StartRabbitMQ) -> RabbitMQ:
    return start_rabbitmq_for_module()
