"""How commands name a job store."""

import pytest

from acemq import MemoryJobStore
from acemq.jobs import Jobs
from acemq.ops.jobs.jobs import address_of


@pytest.mark.parametrize(
    ("url", "address"),
    [
        ("postgresql://amy:hunter2@127.0.0.1:1/shop?schema=work", "127.0.0.1:1/shop (table work.acemq_jobs)"),
        ("redis://amy:hunter2@127.0.0.1:1/3?prefix=shop", "127.0.0.1:1/3 (keys {shop:jobs}:*)"),
    ],
)
def test_an_address_has_the_server_and_the_tables_or_keys_and_no_secret(url, address):
    assert address_of(Jobs(url).store) == address


def test_a_store_without_a_server_has_no_address():
    assert address_of(MemoryJobStore()) is None
