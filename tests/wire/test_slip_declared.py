"""fixtures/wire/CONTRACT.md section 3: a route of step names in reserved headers."""

from tests.wire.answers.slip_declared import (
    DECLARED,
)


@DECLARED.parametrize
async def test_slip_declared(case: str) -> None:
    await DECLARED.check(case)
