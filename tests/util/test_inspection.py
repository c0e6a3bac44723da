from unittest.mock import AsyncMock

import pytest

from acemq._util.inspection import signature_of


class Unreadable:
    __signature__ = 7

    def __call__(self): ...


@pytest.mark.parametrize("call", [AsyncMock(), Unreadable()], ids=["mock", "unreadable"])
def test_a_callable_without_a_readable_signature_takes_any_arguments(call):
    assert str(signature_of(call)) == "(*args, **kwargs)"


def test_a_value_that_is_not_callable_is_refused():
    with pytest.raises(TypeError):
        signature_of(7)
