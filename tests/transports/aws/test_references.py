"""A reference names one dead letter, also if others have its id."""

import pytest

import acemq
from tests.ops.duplicates import act_on_one_of_several


@pytest.mark.full
async def test_an_act_changes_only_the_message_that_it_names(moto_url):
    async with acemq.connect(moto_url) as mq:
        await act_on_one_of_several(mq, "payments")
