"""The length of a statement to MySQL depends on how its driver writes bytes. Only public calls of a driver tell."""

from types import SimpleNamespace

import pytest

from acemq._drivers.sql.packets import exceeded_packet_limit

LIMIT = 100_000
CURSORS = {
    "hex": SimpleNamespace(mogrify=lambda _, values: f"_binary X'{values[0].hex()}'"),
    "quoting": SimpleNamespace(mogrify=lambda _, values: f"'{values[0].decode()}'"),
    "no mogrify": SimpleNamespace(),
}


def connection_with(cursor):
    return SimpleNamespace(
        dialect=SimpleNamespace(name="mysql", driver="other"),
        exec_driver_sql=lambda _: SimpleNamespace(scalar_one=lambda: LIMIT),
        connection=SimpleNamespace(driver_connection=SimpleNamespace(cursor=lambda: cursor)),
    )


@pytest.mark.parametrize("driver", CURSORS)
def test_a_value_is_measured_as_its_driver_sends_it(driver):
    connection = connection_with(CURSORS[driver])
    assert exceeded_packet_limit(connection, b'"' * 45_000) is None
    assert exceeded_packet_limit(connection, b'"' * 45_000, b"\0" * 10_000) == LIMIT
    assert exceeded_packet_limit(connection, b"x" * 60_000) == (LIMIT if driver == "hex" else None)
    assert exceeded_packet_limit(connection, b"x" * LIMIT) == LIMIT
