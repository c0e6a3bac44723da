"""A function for credentials, as the thread that renews overdue leases uses it."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

from acemq import Credentials
from acemq._drivers import credentials


async def test_each_login_of_the_event_loop_gets_a_new_answer():
    passwords = iter(("first", "second"))

    async def ask():
        return Credentials("shop", next(passwords))

    source = credentials.Source(ask)
    assert [(await source()).password for _ in range(2)] == ["first", "second"]


def test_the_standby_gets_the_latest_answer_after_its_event_loop_has_ended(monkeypatch):
    passwords = iter(("first", "second"))

    async def ask():
        return Credentials("shop", next(passwords))

    source = credentials.Source(ask)
    with ThreadPoolExecutor() as threads:
        threads.submit(asyncio.run, source()).result()
        monkeypatch.setattr(credentials, "is_standby_thread", lambda: True)
        assert threads.submit(asyncio.run, source()).result().password == "first"
