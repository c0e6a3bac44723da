"""Callbacks that acemq does not await: `async def` is refused at the call, with the reason."""

from datetime import timedelta
from functools import partial

import pytest

import acemq
from acemq import ConfigurationError, ConsumeInterceptor, Idempotency, MemoryIdempotencyStore, MemoryJobStore, Routes
from acemq.jobs import JobIdempotency, Jobs
from acemq.testing import MessageHarness
from acemq.transports import memory


async def handle(message): ...


async def handle_once(message, unit): ...


async def handle_with_listener(message):
    message.when_settled(handle)


def interceptor_with(hook):
    interceptor = ConsumeInterceptor()
    interceptor.when_settled = hook
    return interceptor


CALLS = {
    "connect on_diagnostic": lambda mq, f: acemq.connect("memory://", on_diagnostic=f),
    "App on_diagnostic": lambda mq, f: acemq.App(on_diagnostic=f),
    "Jobs on_diagnostic": lambda mq, f: Jobs(MemoryJobStore(), on_diagnostic=f),
    "transport on_change": lambda mq, f: memory.transport("memory://", on_change=f),
    "consume retry_for": lambda mq, f: mq.consume("orders", int, handle, retry_for=f),
    "interceptor when_settled": lambda mq, f: mq.intercept(interceptor_with(f)),
    "Idempotency key": lambda mq, f: Idempotency(store=MemoryIdempotencyStore(), key=f),
    "Idempotency fingerprint": lambda mq, f: Idempotency(store=MemoryIdempotencyStore(), fingerprint=f),
    "once key": lambda mq, f: mq.once(handle_once, session=None, inbox=None, key=f),
    "ordered key": lambda mq, f: mq.ordered("ledger", int).keyed_by(f),
    "replay progress": lambda mq, f: mq.replay("orders.dlq").reporting(f),
    "Routes naming": lambda mq, f: Routes(naming=f),
    "JobIdempotency key": lambda mq, f: JobIdempotency(key=f, retention=timedelta(days=1)),
    "task classify": lambda mq, f: Jobs(MemoryJobStore()).task("pay", classify=f),
}


class AsyncCallable:
    async def __call__(self, *given): ...


@pytest.mark.parametrize("call", CALLS)
async def test_only_a_plain_function_is_accepted(call):
    option = call.split()[-1]
    async with acemq.connect("memory://") as mq:
        for function in (handle, partial(handle_once, 1), AsyncCallable()):
            with pytest.raises(ConfigurationError, match=f"{option}=.* is `async def` and would never run"):
                CALLS[call](mq, function)
        with pytest.raises(ConfigurationError, match=f"{option}=5 must be a function"):
            CALLS[call](mq, 5)


async def test_a_retry_for_that_takes_only_the_error_is_refused():
    async with acemq.connect("memory://") as mq:
        with pytest.raises(ConfigurationError, match=r"retry_for=.* must be a function of \(message, error\)"):
            mq.consume("orders", int, handle, retry_for=lambda error: None)


async def test_an_async_listener_is_reported_and_fails_no_message(caplog):
    async with MessageHarness() as h:
        await h.mq.declare(acemq.Topology().queue("orders"))
        consumer = await h.mq.consume("orders", int, handle_with_listener)
        await h.mq.send("orders", 1)
        await h.run_until_idle()
    assert (consumer.counters.acked, consumer.counters.retried) == (1, 0)
    assert "would never run" in caplog.text


def test_a_store_that_cannot_work_is_refused_at_the_call():
    with pytest.raises(ConfigurationError, match="MemoryIdempotencyStore is a class"):
        Idempotency(store=MemoryIdempotencyStore)
    with pytest.raises(ConfigurationError, match="cannot claim in a transaction"):
        acemq.AceMQ("memory://").once(handle_once, session=None, inbox=MemoryIdempotencyStore())
