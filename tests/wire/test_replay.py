"""fixtures/wire/CONTRACT.md section 7: dead letters that go back to where they came from."""

from tests.wire.answers.replay import (
    REPLAY,
)


@REPLAY.parametrize
async def test_replay(case: str) -> None:
    await REPLAY.check(case)
