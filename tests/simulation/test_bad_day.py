"""The events of `tests/support/bad_day.py` keep their bounds in virtual time."""

import pytest

from acemq import MemoryOutboxStore
from tests.simulation.bad_day_stage import Stage, broken_bounds
from tests.support.bad_day import BadDay


class OutboxStage(Stage):
    async def open(self, mq):
        await super().open(mq)
        with pytest.warns(UserWarning, match="is no outbox"):
            self._outbox = mq.outbox(MemoryOutboxStore(max_attempts=1, clock=self._world.clock))
        self._relay = await self._outbox.relay()

    async def send(self, entry):
        await self._outbox.bind(None).send(self._ledger, entry)

    async def used_attempts(self):
        return self._relay.counters.failed


async def outages(day):
    await day.gateway_away(3)
    await day.gateway_away(600)


EVENTS = (BadDay.scaling, BadDay.database_cut, BadDay.other_number)


@pytest.mark.parametrize("event", EVENTS)
def test_an_event_keeps_its_bounds(event):
    assert broken_bounds(event, "rabbitmq4") == []


@pytest.mark.full
@pytest.mark.parametrize("options", [{}, {"concurrency": 16}], ids=str)
@pytest.mark.parametrize("broker", ["leased", "rabbitmq3", "rabbitmq4"])
@pytest.mark.parametrize("event", [*EVENTS, outages])
def test_an_event_keeps_its_bounds_on_each_broker(event, broker, options):
    assert broken_bounds(event, broker, seed=1, **options) == []


@pytest.mark.parametrize("options", [{}, {"concurrency": 16}], ids=str)
def test_a_database_that_goes_silent_is_left_in_time(options):
    assert broken_bounds(BadDay.database_cut, "leased", is_silent=True, **options) == []


@pytest.mark.full
@pytest.mark.parametrize("broker", ["leased", "rabbitmq3", "rabbitmq4"])
def test_a_frozen_broker_costs_no_attempt_and_each_key_moves_soon_after_it(broker):
    assert broken_bounds(lambda day: day.broker_frozen(600), broker, rate=1, stage=OutboxStage) == []


def test_each_key_moves_in_time_if_the_outage_ends_just_after_a_try():
    assert broken_bounds(lambda day: day.gateway_away(80), "leased", rate=1) == []
