"""fixtures/wire/CONTRACT.md section 4: a route of addresses in one JSON header, and which form wins."""

from tests.wire.answers.slip_itinerary import (
    ITINERARY,
)


@ITINERARY.parametrize
async def test_slip_itinerary(case: str) -> None:
    await ITINERARY.check(case)
