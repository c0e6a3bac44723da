"""A user who may not do everything."""

import asyncio
from collections.abc import AsyncIterator
from datetime import timedelta

import pamqp.frame
import pytest
from pamqp import commands

from acemq.core.topology import Topology
from acemq.core.transport import AccessDenied, ApplyMode, Published
from tests.services import RabbitMQ
from tests.transports.rabbitmq.conftest import Declare, OpenTransport
from tests.transports.rabbitmq.fake_broker import FakeBroker
from tests.transports.rabbitmq.helpers import Recorder, outgoing, send


@pytest.fixture
async def restricted(rabbitmq: RabbitMQ, name: str) -> AsyncIterator[str]:
    """The URL of a user who may write and read what begins with the test's name and `-mine`, and configure nothing."""
    user = name[-16:]

    def prepare() -> None:
        rabbitmq.ctl("add_user", user, "pw")
        rabbitmq.ctl("set_permissions", user, "^$", f"^({name}-mine.*|amq\\.default)$", f"^{name}-mine.*$")

    await asyncio.to_thread(prepare)
    yield f"amqp://{user}:pw@127.0.0.1:{rabbitmq.port}"
    await asyncio.to_thread(rabbitmq.ctl, "delete_user", user)


@pytest.mark.full
async def test_a_forbidden_exchange_refuses_its_messages_and_the_others_go_on(
    restricted: str, open_transport: OpenTransport, declare: Declare, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    admin, one, queue = await open_transport(), await open_transport(restricted), await declare("mine")
    await admin.apply(Topology().exchange(f"{name}-theirs"), ApplyMode.CREATE)
    results = await send(one, outgoing(queue), outgoing("k", exchange=f"{name}-theirs"))
    assert results[0].outcome in (Published.ROUTED, Published.FAILED)
    assert results[1].outcome is Published.REFUSED
    assert isinstance(results[1].error, AccessDenied)
    assert results[1].error.code == 403
    assert f"'{name[-16:]}'" not in str(results[1].error), "the name of the user"
    for _ in range(3):
        good, bad = await asyncio.gather(
            send(one, outgoing(queue)), send(one, outgoing("k", exchange=f"{name}-theirs"))
        )
        assert (good[0].outcome, bad[0].outcome) == (Published.ROUTED, Published.REFUSED)
    closed = [record for record in caplog.records if "the channel for publishing was closed" in record.getMessage()]
    assert len(closed) == 1, "the next tries, within five seconds, cost no channel"
    assert one.state.generation == 1
    await admin.delete(f"{name}-theirs", "exchange")


async def test_an_exchange_that_may_not_be_looked_at_may_be_written_to(open_transport: OpenTransport) -> None:
    async with FakeBroker() as server:  # as RabbitMQ 4.2.6 and 4.3.0 answer an account without the right to configure
        refusal = commands.Channel.Close(403, "ACCESS_REFUSED - access to exchange 'news' in vhost '/' refused", 40, 10)
        server.replies["Exchange.Declare, passive"] = pamqp.frame.marshal(refusal, 2)
        server.replies["Basic.Publish"] = pamqp.frame.marshal(commands.Basic.Ack(1), 1)
        (result,) = await send(await open_transport(server.url), outgoing("k", exchange="news"))
        assert result.outcome is Published.ROUTED


@pytest.mark.full
async def test_a_queue_that_may_not_be_read_is_told(
    restricted: str, open_transport: OpenTransport, declare: Declare
) -> None:
    one, queue = await open_transport(restricted), await declare("theirs")
    with pytest.raises(AccessDenied, match="theirs"):
        await one.subscribe(queue, Recorder(), prefetch=1)
    with pytest.raises(AccessDenied, match="theirs"):
        await one.pull(queue, most=1, wait=timedelta())


@pytest.mark.full
async def test_what_is_there_needs_no_right_to_declare_it(
    restricted: str, open_transport: OpenTransport, declare: Declare, name: str
) -> None:
    one, queue = await open_transport(restricted), await declare("mine")
    (found,) = await one.apply(Topology().queue(queue, type="classic"), ApplyMode.CREATE)
    assert (found.verdict, found.note) == ("present", "not compared: no right to declare it")
    with pytest.raises(AccessDenied, match=f"{name}-mine-new"):
        await one.apply(Topology().queue(f"{name}-mine-new", type="classic"), ApplyMode.CREATE)
