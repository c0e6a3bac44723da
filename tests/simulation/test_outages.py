"""A partition continues automatically after a drawn outage of hours."""

import re

import pytest

from tests.simulation.outages import DrawnOutage, DrawnOutages
from tests.simulation.quotes import text_of


@pytest.mark.full
@pytest.mark.parametrize("seed", range(10))
def test_no_partition_halts_before_15_processes_have_died(seed):
    assert DrawnOutages().failure_of(seed) is None


def test_the_check_quotes_the_manual():
    (quote,) = re.findall('"(.+)"', DrawnOutage.__doc__)
    assert quote in text_of("partitions.md")
