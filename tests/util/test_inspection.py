import weakref
from unittest.mock import AsyncMock

import pytest

from acemq._util.inspection import remembered, signature_of


class Unreadable:
    __signature__ = 7

    def __call__(self): ...


@pytest.mark.parametrize("call", [AsyncMock(), Unreadable()], ids=["mock", "unreadable"])
def test_a_callable_without_a_readable_signature_takes_any_arguments(call):
    assert str(signature_of(call)) == "(*args, **kwargs)"


def test_a_value_that_is_not_callable_is_refused():
    with pytest.raises(TypeError):
        signature_of(7)


def test_an_answer_is_remembered_for_each_function_and_its_arguments_and_keeps_no_closure_alive():
    asked = []

    def look(function, offset):
        asked.append(offset)
        return function() + offset

    def returning(number):
        return lambda: number

    one = returning(1)
    assert [remembered(look, one, offset) for offset in (10, 20, 10)] == [11, 21, 11]
    assert asked == [10, 20]
    assert [remembered(look, returning(number), 0) for number in range(5)] == [*range(5)]
    alive = weakref.ref(one)
    del one
    assert alive() is None
