"""The time of a transaction, which the database tells."""

from concurrent.futures import ThreadPoolExecutor
from itertools import count
from threading import Barrier
from types import SimpleNamespace

from acemq.jobs.stores.sql.transaction import JobTransaction
from tests.support.waiting import LIMIT_SECONDS


def transaction(answer):
    connection = SimpleNamespace(
        dialect=SimpleNamespace(name="postgresql"), exec_driver_sql=lambda _: SimpleNamespace(scalar_one=answer)
    )
    return JobTransaction(connection, None, None)


def test_it_is_asked_once():
    tx = transaction(count().__next__)
    assert [tx.now, tx.now] == [0, 0]


def test_a_thread_that_waits_for_it_holds_up_no_other():
    """The event loop and the standby thread must each go on while the connection of the other is silent."""
    both_have_asked = Barrier(2, timeout=LIMIT_SECONDS)
    with ThreadPoolExecutor(2) as threads:
        assert set(threads.map(lambda _: transaction(both_have_asked.wait).now, range(2))) == {0, 1}
