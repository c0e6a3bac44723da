"""Group R: what a transport does and says while it cannot connect, or connects unsafely."""

import asyncio
import logging
import re
from contextlib import suppress
from datetime import timedelta

from acemq._util.inspection import implements
from acemq.core.optional_parts import OpensAtOnce
from acemq.errors import AcemqError
from acemq.testing.conformance.hooks import Hooks, Impossible
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.tcp_faults import TcpFaults
from acemq.testing.conformance.workbench import Workbench

LONGEST_ATTEMPT = timedelta(seconds=30)
MOST_ATTEMPTS = 40
"""Most attempts to connect in three seconds. Ten consumers that each try five times a second would make 150."""


def _proxy_of(workbench: Workbench) -> TcpFaults:
    if not isinstance(workbench.faults, TcpFaults):
        raise Impossible("it needs the one port of TcpFaults")
    return workbench.faults


class ConnectingScenarios(Hooks):
    @scenario("C-136", "a server that accepts connections and never answers")
    async def test_c136_the_reason_names_the_server_and_the_time_limit(self, workbench: Workbench) -> None:
        _proxy_of(workbench)
        t = workbench.make()
        if not implements(t, OpensAtOnce):
            raise Impossible("it cannot open in the background")
        async with workbench.swallowed():
            await t.open_at_once()
            await workbench.eventually(lambda: t.state.last_error is not None, "a reason", within=LONGEST_ATTEMPT)
            reason = t.state.last_error or ""
        assert re.search(r"no answer within [\d.]+ s", reason), reason
        assert t.state.endpoint.partition("/")[0] in reason
        assert not t.state.terminal

    @scenario("C-137", "ten consumers while new connections are refused")
    async def test_c137_attempts_do_not_grow_with_the_consumers(self, workbench: Workbench) -> None:
        proxy = _proxy_of(workbench)
        queue = await workbench.queue()
        async with workbench.refused():
            subscribing = asyncio.gather(
                *(workbench.transport.subscribe(queue, workbench.sink(), prefetch=1) for _ in range(10)),
                return_exceptions=True,  # subscribing may need a new connection
            )
            await workbench.sleep(timedelta(seconds=1))
            before = len(proxy.dials)
            await workbench.sleep(timedelta(seconds=3))
            attempts = len(proxy.dials) - before
        await subscribing
        assert attempts <= MOST_ATTEMPTS

    @scenario("C-138", "an unchecked certificate is warned of")
    async def test_c138_an_unchecked_certificate_is_warned_of_once(self, workbench: Workbench) -> None:
        t = workbench.suite.unverified()
        workbench.transports.append(t)
        with suppress(AcemqError):
            await t.open(within=timedelta(seconds=1))
        assert len(workbench.logs.texts(logging.WARNING, "certificate", "not checked")) == 1
