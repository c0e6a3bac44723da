"""On SNS and SQS, too, a subscription's pattern decides what its handler gets."""

import pytest

from tests.transports.shipping import check_a_changed_pattern, check_a_retry_of_the_old_build

pytestmark = pytest.mark.full


async def test_an_event_of_the_old_pattern_is_parked_until_a_build_wants_it(moto_url):
    await check_a_changed_pattern(moto_url, "orders")


async def test_a_retry_keeps_its_key_and_is_compared_again(moto_url):
    await check_a_retry_of_the_old_build(moto_url, "orders")
