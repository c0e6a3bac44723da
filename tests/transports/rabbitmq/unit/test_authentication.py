"""One answer serves both sockets of a connection, and none of them twice."""

import asyncio
import threading
from datetime import timedelta

import pytest

from acemq._drivers import credentials as credentials
from acemq.core.clock import MovableClock
from acemq.core.security import Credentials, CredentialsSource
from acemq.core.transport import NotConnected
from acemq.errors import SecurityError
from acemq.transports.rabbitmq.address import Authenticator, parse
from tests.support.waiting import LIMIT_SECONDS, until


class Vault:
    """Counts how often it is asked, and answers when it may."""

    def __init__(self) -> None:
        self.asked = 0
        self.open = asyncio.Event()
        self.open.set()

    async def __call__(self) -> Credentials:
        self.asked += 1
        answer = Credentials("svc", f"{self.asked}")
        await self.open.wait()
        return answer


def authenticator(source: CredentialsSource | None, clock: MovableClock | None = None) -> Authenticator:
    return Authenticator(parse("amqp://url-user:url-password@h"), source, None, clock or MovableClock())


async def test_without_a_source_the_url_counts() -> None:
    assert await authenticator(None).credentials("publish") == Credentials("url-user", "url-password")


async def test_an_answer_serves_each_link_once() -> None:
    vault = Vault()
    one = authenticator(vault)
    first = await asyncio.gather(one.credentials("publish"), one.credentials("consume"))
    assert [each.password for each in first] == ["1", "1"]
    assert [(await one.credentials(link)).password for link in ("consume", "publish")] == ["2", "2"]
    assert (await one.credentials("publish")).password == "3"
    assert (await one.credentials("publish")).password == "4"


async def test_an_answer_that_is_old_serves_nobody() -> None:
    vault, clock = Vault(), MovableClock()
    one = authenticator(vault, clock)
    await one.credentials("publish")
    await clock.advance(timedelta(seconds=2))
    assert (await one.credentials("consume")).password == "2"


async def test_a_link_that_gives_up_takes_the_answer_from_nobody() -> None:
    vault, clock = Vault(), MovableClock()
    vault.open.clear()
    one = authenticator(vault, clock)
    publish = asyncio.create_task(one.credentials("publish"))
    await clock.advance(timedelta(seconds=5))
    consume = asyncio.create_task(one.credentials("consume"))  # still being asked: joined
    await clock.rest()
    publish.cancel()
    again = asyncio.create_task(one.credentials("publish"))  # its next dial, with less time than the answer takes
    await clock.rest()
    vault.open.set()
    assert ((await consume).password, (await again).password) == ("1", "1")
    assert publish.cancelled() or publish.cancelling()
    assert vault.asked == 1


async def test_closing_leaves_no_question_behind() -> None:
    vault = Vault()
    vault.open.clear()
    one = authenticator(vault)
    waiting = asyncio.create_task(one.credentials("publish"))
    await asyncio.sleep(0)
    one.close()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    await asyncio.sleep(0)
    assert asyncio.all_tasks() == {asyncio.current_task()}


async def test_a_plain_function_is_asked_in_a_thread() -> None:
    threads: list[threading.Thread] = []

    def plain() -> Credentials:
        threads.append(threading.current_thread())
        return Credentials("svc", "pw")

    assert await authenticator(plain).credentials("publish") == Credentials("svc", "pw")
    assert threads != [threading.main_thread()]


async def test_a_source_that_hangs_holds_back_nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(credentials, "ANSWER_SECONDS", 0.05)
    answers, callers = threading.Event(), []

    def hangs() -> Credentials:
        callers.append(threading.current_thread())
        answers.wait(LIMIT_SECONDS)
        return Credentials("svc", "pw")

    one = authenticator(hangs)
    for _ in range(3):
        with pytest.raises(NotConnected, match="no answer within"):
            await one.credentials("publish")
    await until(lambda: callers)
    assert len(callers) == 1
    monkeypatch.setattr(credentials, "ANSWER_SECONDS", LIMIT_SECONDS)
    answers.set()
    assert await one.credentials("publish") == Credentials("svc", "pw")


async def test_a_source_that_says_no_is_believed_and_one_that_fails_is_named_without_its_text() -> None:
    def says_no() -> Credentials:
        raise SecurityError("no such secret", setting="credentials")

    def fails() -> Credentials:
        raise ValueError("s3cret")

    with pytest.raises(SecurityError, match="no such secret"):
        await authenticator(says_no).credentials("publish")
    with pytest.raises(NotConnected, match="raised ValueError") as failed:
        await authenticator(fails).credentials("publish")
    assert failed.value.__context__ is None
