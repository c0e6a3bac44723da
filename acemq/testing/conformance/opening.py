"""Groups A and P: opening with and without a broker, state, closing."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from datetime import timedelta

import pytest

from acemq._util.inspection import implements
from acemq.core.optional_parts import OpensAtOnce
from acemq.core.topology import Topology
from acemq.core.transport import (
    AccessDenied,
    ApplyMode,
    NotConnected,
    Phase,
    Published,
    Settled,
    Settlement,
    Transport,
    Verb,
    WrongLoop,
)
from acemq.errors import CapabilityError, ClosedError, ConfigurationError
from acemq.testing.conformance.hooks import ZERO, Hooks
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import CALL_LIMIT, Workbench, outgoing

IMMEDIATE_SECONDS = 0.1
"""Time limit of a call that needs no broker."""
CONTACT = timedelta(seconds=10)
MOST_OF_A_CORE = 0.05
_SECOND = timedelta(seconds=1)


def verbs(t: Transport, queue: str, sink: object) -> dict[str, Callable[[], Awaitable[object]]]:
    """Return calls of all methods that need the broker, except `settle`."""
    return {
        "apply": lambda: t.apply(Topology().queue(queue), ApplyMode.REPORT),
        "publish": lambda: t.publish([outgoing(queue)], within=CALL_LIMIT),
        "subscribe": lambda: t.subscribe(queue, sink, prefetch=1),  # type: ignore[arg-type]  # pyright: ignore
        "pull": lambda: t.pull(queue, most=1, wait=ZERO),
        "renew": lambda: t.renew([], timedelta(seconds=30)),
        "depth": lambda: t.depth(queue),
        "exists": lambda: t.exists(queue),
        "delete": lambda: t.delete(queue),
        "purge": lambda: t.purge(queue),
    }


async def _share_of_a_core(idling: Awaitable[None]) -> float:
    """Return the share of a processor core that the process uses meanwhile."""
    busy = time.process_time()
    began = time.monotonic()
    await idling
    return (time.process_time() - busy) / (time.monotonic() - began)


async def _waking() -> None:
    for _ in range(50):
        await asyncio.sleep(0.02)


class OpeningScenarios(Hooks):
    @scenario("C-001", "the state of an open transport", small=True)
    async def test_c001_what_is_open_says_how_it_is(self, workbench: Workbench) -> None:
        state = workbench.transport.state
        can = workbench.capabilities
        assert (state.phase, state.generation, state.outstanding) == (Phase.CONNECTED, 1, 0)
        assert state.since.utcoffset() is not None
        assert "@" not in state.endpoint
        workbench.measured.update(workbench.suite.documented)
        assert hash(can) == hash(workbench.transport.capabilities)
        with pytest.raises(AttributeError):
            can.durable = not can.durable  # type: ignore[misc]  # pyright: ignore[reportAttributeAccessIssue]

    @scenario("C-002", "an address without a server")
    async def test_c002_an_address_where_nobody_listens(self, workbench: Workbench) -> None:
        t = workbench.make()
        async with workbench.refused():
            before = asyncio.all_tasks()
            began = workbench.now()
            with pytest.raises(NotConnected) as refusal:
                await t.open(within=timedelta(seconds=1))
            took = workbench.now() - began
        assert 0.5 <= took <= 2 + workbench.late.total_seconds()
        assert t.state.endpoint in str(refusal.value)
        await workbench.eventually(lambda: asyncio.all_tasks() <= before, "no task is left", within=workbench.late)

    @scenario("C-003", "a wrong password fails at once")
    async def test_c003_a_wrong_password_ends_it_at_once(self, workbench: Workbench) -> None:
        t, _ = workbench.suite.no_access()
        began = workbench.now()
        with pytest.raises(AccessDenied):
            await t.open(within=timedelta(seconds=10))
        assert workbench.now() - began <= workbench.late.total_seconds()

    @scenario("C-004", "closing several times", small=True)
    async def test_c004_closing_twice(self, workbench: Workbench) -> None:
        t = await workbench.open()
        queue = await workbench.queue()
        await workbench.send(queue, b"held")
        sink, _ = await workbench.consume(queue, via=t)
        await workbench.wait_for(sink, 1)
        await asyncio.gather(t.close(timedelta(seconds=1)), t.close(timedelta(seconds=1)))
        await t.close(timedelta(seconds=1))
        for verb, call in verbs(t, queue, sink).items():
            began = time.monotonic()
            with pytest.raises(ClosedError):
                await call()
            assert time.monotonic() - began < IMMEDIATE_SECONDS, verb
        assert await workbench.accept(sink.deliveries, via=t) == [Settled.STALE]

    @scenario("C-005", "opened three times, the third on another loop")
    async def test_c005_opened_three_times(self, workbench: Workbench) -> None:
        t = workbench.make()
        queue = await workbench.queue()

        async def use() -> None:
            await t.open(within=CALL_LIMIT)
            (result,) = await t.publish([outgoing(queue)], within=CALL_LIMIT)
            assert result.outcome is Published.ROUTED
            delivered = await t.pull(queue, most=1, wait=CALL_LIMIT)
            assert [each.body for each in delivered] == [b"x"]
            assert list(await t.settle([Settlement(delivered[0], Verb.ACCEPT)])) == [Settled.DONE]
            await t.close(timedelta(seconds=1))
            assert t.state.phase is Phase.CLOSED

        await use()
        await use()
        await workbench.waiter.in_thread(lambda: asyncio.run(use()))

    @scenario("C-006", "called from another loop")
    async def test_c006_called_from_another_loop(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sink = workbench.sink()

        async def call() -> None:
            for verb, ask in verbs(workbench.transport, queue, sink).items():
                began = time.monotonic()
                with pytest.raises(WrongLoop):
                    await ask()
                assert time.monotonic() - began < IMMEDIATE_SECONDS, verb

        await workbench.waiter.in_thread(lambda: asyncio.run(call()))
        await workbench.send(queue, b"x")
        await workbench.drain(queue, 1)

    @scenario("C-007", "closing one of two transports")
    async def test_c007_one_of_two_closes(self, workbench: Workbench) -> None:
        other = await workbench.open()
        queue = await workbench.queue()
        mine, _ = await workbench.consume(queue, accept=True)
        await workbench.send(queue, b"1", via=other)
        await workbench.wait_for(mine, 1)
        await other.close(timedelta(seconds=1))
        await workbench.send(queue, b"2")
        await workbench.wait_for(mine, 2)

    @scenario("C-008", "a password is printed nowhere")
    async def test_c008_a_password_is_printed_nowhere(self, workbench: Workbench) -> None:
        t, secret = workbench.suite.no_access()
        logging.getLogger().setLevel(logging.DEBUG)
        with pytest.raises(Exception) as refusal:  # noqa: PT011 (the text of any error is searched)
            await t.open(within=timedelta(seconds=1))
        said = [repr(t), repr(t.state), str(refusal.value), repr(refusal.value), repr(refusal.value.__cause__)]
        said += map(workbench.logs.full_text, workbench.logs.records)
        assert not [text for text in said if secret in text]

    @scenario("C-009", "wrong arguments are refused by name")
    async def test_c009_wrong_arguments_are_refused_by_name(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sink = workbench.sink()
        with pytest.raises((ConfigurationError, TypeError), match="nonsense"):
            workbench.make(nonsense=1)
        with pytest.raises(ConfigurationError, match="prefetch"):
            await workbench.transport.subscribe(queue, sink, prefetch=0)
        with pytest.raises(ConfigurationError, match="mode"):
            await workbench.transport.apply(Topology(), "create")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]

    @scenario("C-010", "idle with one subscription")
    async def test_c010_idle(self, workbench: Workbench) -> None:
        _, subscription = await workbench.consume(await workbench.queue())
        first = subscription.state.last_contact
        assert first is not None

        def moved() -> bool:
            return (subscription.state.last_contact or 0) > first

        await workbench.eventually(moved, "last_contact moves", within=max(CONTACT, 3 * workbench.step))
        await workbench.quiet_period()
        assert subscription.state.error is None
        if not workbench.waiter.moves_clock:
            # A busy loop shows in each measurement. An idle machine runs slowly, so the limit depends on what this
            # machine needs for a loop that only wakes up.
            most = max(MOST_OF_A_CORE, 4 * await _share_of_a_core(_waking()))
            shares = [await _share_of_a_core(workbench.sleep(_SECOND))]
            while shares[-1] >= most and len(shares) < 5:
                shares.append(await _share_of_a_core(workbench.sleep(_SECOND)))
            workbench.measured["share of a core while idle"] = round(min(shares), 4)
            assert min(shares) < most
        assert not workbench.logs.texts(logging.WARNING)

    @scenario("C-128", "opened without a server")
    async def test_c128_opened_while_nobody_listens(self, workbench: Workbench) -> None:
        t = workbench.make()
        queue = await workbench.queue()
        if not implements(t, OpensAtOnce):
            with pytest.raises(CapabilityError, match="wait=False"):
                async with workbench.connection(wait=False):
                    pass
            return
        async with workbench.refused():
            began = time.monotonic()
            await t.open_at_once()
            assert time.monotonic() - began < IMMEDIATE_SECONDS
            assert t.state.phase is Phase.CONNECTING
            (refused,) = await t.publish([outgoing(queue)], within=timedelta(milliseconds=200))
            assert (refused.outcome, type(refused.error)) == (Published.REFUSED, NotConnected)
            asking = asyncio.create_task(t.exists(queue), name="asks before there is a connection")
            await workbench.eventually(lambda: t.state.last_error is not None, "the state has the reason")
            assert not t.state.terminal
        assert await asking
        await workbench.eventually(lambda: t.state.phase is Phase.CONNECTED, "the state is connected")
        assert t.state.generation == 1
        await workbench.send(queue, b"x", via=t)
        await workbench.drain(queue, 1, via=t)

    @scenario("C-129", "opened at once with a wrong password")
    async def test_c129_opened_at_once_with_a_wrong_password(self, workbench: Workbench) -> None:
        t, _ = workbench.suite.no_access()
        if implements(t, OpensAtOnce):
            workbench.transports.append(t)
            await t.open_at_once()
            await workbench.eventually(lambda: t.state.terminal, "the state is terminal")
            assert t.state.phase is Phase.CONNECTING
