"""The queue that stands for the right to be the only consumer: its name is the same in every version."""

from hashlib import sha256
from typing import Any, cast

import pytest

from acemq.transports.rabbitmq.exclusive import ExclusiveLock


@pytest.mark.parametrize(
    ("queue", "name"),
    [
        ("orders", "acemq.owner.orders"),
        ("q" * 250, f"acemq.owner.sha256:{sha256(b'q' * 250).hexdigest()}"),
    ],
)
def test_processes_of_every_version_contend_for_the_same_queue(queue: str, name: str) -> None:
    assert ExclusiveLock(queue, {}, cast("Any", None), cast("Any", None)).name == name
