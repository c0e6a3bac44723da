"""The program that each process runs: it opens all flows of the scenario, as a user of acemq would."""

import asyncio
from contextlib import suppress
from datetime import timedelta

from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

import acemq
from acemq import (
    AcemqError,
    DbIdempotencyStore,
    DbOutboxStore,
    Depends,
    From,
    Idempotency,
    Message,
    PartitionFailure,
    PublishRefusedError,
    RetryPolicy,
    SlipForm,
    StreamFailure,
    Topology,
)
from tests.simulation import scenario as times
from tests.simulation.history import Sent
from tests.simulation.memory.connection import connect
from tests.simulation.memory.handlers import ANNOUNCEMENTS
from tests.simulation.scenario import Ordered, Pipeline, Stream, is_pulled

CLAIM_LEASE = timedelta(seconds=times.CLAIM_SECONDS)
RELAY_INTERVAL = timedelta(seconds=times.RELAY_SECONDS)
HOLD = timedelta(seconds=45)


class Service:
    def __init__(self, world, name, handlers, *, is_deployed):
        self._world, self.name, self._handlers, self._is_deployed = world, name, handlers, is_deployed
        self.mq = self._engine = None
        self.ordered, self.pipelines, self.streams, self.stream_readers = {}, {}, {}, {}
        self.operator = asyncio.Lock()
        """Held while an operator reads dead letters here, so that the history can tell whose deliveries they are."""
        self._consumers, self._receivers, self._ordered_consumers = [], [], []
        self._readers = []

    @property
    def pausable(self):
        return [*self._consumers, *self._receivers, *self._ordered_consumers]

    @property
    def needs_operator(self):
        is_halted = any(queue.halted_partitions for queue in self.ordered.values())
        return is_halted or any(reader.stopped_at is not None for reader in self.stream_readers.values())

    @property
    def _drains(self):
        consumers = (*self._consumers, *self._ordered_consumers, *self.stream_readers.values())
        return [each.close for each in (*consumers, *self.pipelines.values())]

    # Starting and stopping

    async def open(self):
        world, scenario = self._world, self._world.scenario
        self.mq = await connect(world, self.name)
        if world.database:
            await self._open_outbox()
        if scenario.is_rabbitmq and any(send.delay for send in scenario.sends):
            await self.mq.scheduler()
        for flow in scenario.flows:
            await getattr(self, f"_open_{type(flow).__name__.lower()}")(flow)

    async def close(self, limit, closes):
        """Return whether all work has ended within the limit."""
        is_interrupted = self._handlers.pulled_in_work > 0
        for reader in self._readers:
            reader.cancel()
        drains = []
        end = self._world.clock.monotonic() + limit
        if closes == "flows":
            drains += await asyncio.gather(*(drain(timedelta(seconds=limit)) for drain in self._drains))
        if self.mq:
            drains.append(await self.mq.close(timedelta(seconds=max(end - self._world.clock.monotonic(), 0))))
        await asyncio.gather(*self._readers, return_exceptions=True)
        if self._engine:
            await self._engine.dispose()
        return all(drain.finished for drain in drains) and not is_interrupted

    async def _open_outbox(self):
        self._engine = self._world.database.engine()
        self._sessions, self._outbox = async_sessionmaker(self._engine), DbOutboxStore(self._engine)
        await self.mq.declare(Topology().queue(ANNOUNCEMENTS))
        await self.mq.outbox(self._outbox).relay(interval=RELAY_INTERVAL)

    async def _open_queue(self, flow):
        mq, handlers = self.mq, self._handlers
        has_expiry = any(send.expires_in for send in self._world.scenario.sends if send.flow == flow.name)
        await mq.declare(Topology().queue(flow.name, dead_letter=is_pulled(flow) or has_expiry))
        options = self._consumer_options(flow)
        match flow.reader:
            case "consume":
                self._consumers.append(await mq.consume(flow.name, str, handlers.message, **options))
            case "batches":
                options |= {"most": times.BATCH_SIZE, "within": times.BATCH_SECONDS}
                self._consumers.append(await mq.consume_batches(flow.name, str, handlers.batch, **options))
            case "once":
                inbox = DbIdempotencyStore(self._engine)

                async def with_dependency(message, unit, session: AsyncSession = Depends(self._get_session)):
                    return await handlers.unit_of_work(message, unit, session)

                once = mq.once(with_dependency, session=self._sessions, inbox=inbox, outbox=self._outbox)
                self._consumers.append(await mq.consume(flow.name, str, once, **options))
            case "receive":
                self._receivers.append(stream := await mq.receive(flow.name, str, prefetch=flow.prefetch))
                self._readers.append(asyncio.create_task(self._receive(stream)))
            case "pull":
                self._readers.append(asyncio.create_task(self._pull(flow)))

    async def _get_session(self, message: Message):
        """Commits by itself at odd attempts, and otherwise leaves that to `once`."""
        async with self._sessions.begin() if message.attempt % 2 else self._sessions() as session:
            yield session

    async def _receive(self, stream):
        async for message in stream:
            with suppress(AcemqError):
                await self._handlers.pulled(message)

    async def _pull(self, flow):
        while True:
            try:
                if message := await self.mq.pull(flow.name, str, wait=timedelta(seconds=20)):
                    await self._handlers.pulled(message)
            except AcemqError:
                await asyncio.sleep(1)

    async def _open_ordered(self, flow):
        described = self.mq.ordered(flow.name, str).partitions(flow.partitions)
        retry = None
        if flow.on_failure == "SKIP":
            described = described.on_failure(PartitionFailure.SKIP)
            retry = RetryPolicy.fixed(flow.attempts, flow.retry_seconds)
        elif flow.on_failure:
            mode = PartitionFailure[flow.on_failure]
            described = described.on_failure(mode, attempts=flow.attempts, delay=flow.retry_seconds)
        elif (flow.attempts, flow.retry_seconds) != (3, 1):
            retry = RetryPolicy.fixed(flow.attempts, flow.retry_seconds)
        if flow.share:
            described = described.sharing(None if flow.share == "even" else flow.share)
        queue = self.ordered[flow.name] = await described.declare()
        options = {"prefetch": flow.prefetch, "hold": HOLD, **self._handler_options(flow)}
        options |= {"concurrency": flow.concurrency, "retry": retry}
        self._ordered_consumers.append(await queue.consume(self._handlers.message, **options))

    async def _open_pipeline(self, flow):
        described = self.mq.pipeline(flow.name, str).writing_slip_as(SlipForm(flow.slip))
        for step in flow.steps:
            if self._is_deployed or step != flow.added_step:
                described = described.step(step, self._handlers.step(step), **self._consumer_options(flow))
        self.pipelines[flow.name] = await described.start()

    async def _open_stream(self, flow):
        await self.mq.declare(Topology().stream(flow.name))
        stream = self.streams[flow.name] = self.mq.stream(flow.name, str)
        if self.name.startswith("p0."):
            with self._world.during("reader_opens", self.name, label=flow.name):
                self.stream_readers[flow.name] = await stream.read(
                    self._handlers.message,
                    start=getattr(From, flow.start)(),
                    offsets=self._world.offsets,
                    save_every=times.SAVE_EVERY,
                    attempts=flow.attempts,
                    delay=flow.retry_seconds,
                    on_failure=StreamFailure[flow.on_failure],
                    prefetch=flow.prefetch,
                    **self._handler_options(flow),
                )
            self._world.note("reader_is_open", self.name, label=flow.name)

    def _consumer_options(self, flow):
        limits = {"concurrency": flow.concurrency, "prefetch": max(flow.prefetch, flow.concurrency)}
        if flow.has_default_prefetch:
            del limits["prefetch"]
        return {"retry": _policy(flow), **limits, **self._handler_options(flow)}

    def _handler_options(self, flow):
        options = {}
        if flow.has_timeout:
            options["handler_timeout"] = timedelta(seconds=times.TIMEOUT_SECONDS)
        if flow.is_idempotent:
            options["idempotency"] = Idempotency(store=self._world.claims, lease=CLAIM_LEASE)
        return options

    # Sending

    async def send(self, send):
        """Try once to send a message. Return whether the sender is done with it."""
        flow = self._world.scenario.flow_of(send.label)
        sent = Sent(send.label, self._world.clock.stamp())
        self._world.history.sent.append(sent)
        if isinstance(flow, Ordered):
            sent.partition = self.ordered[flow.name].partition_of(send.key)
        if isinstance(flow, Pipeline):
            sent.route = send.via or self.pipelines[flow.name].steps
        try:
            await (self._write(flow, send, sent) if flow.has_outbox else self._publish(flow, send))
        except PublishRefusedError:
            sent.result = "refused"
        except acemq.PublishFailedError, acemq.ClosedError, DBAPIError:
            pass
        else:
            sent.result = "refused" if send.is_rolled_back else "confirmed"
            return True
        finally:
            sent.ended = self._world.clock.stamp()
        return False

    async def _publish(self, flow, send):
        options = send.options | ({"expires_in": send.expires_in} if send.expires_in else {})
        if isinstance(flow, Stream):
            await self.streams[flow.name].publish(send.label, **options)
        elif isinstance(flow, Ordered):
            await self.ordered[flow.name].send(send.label, key=send.key, **options)
        elif isinstance(flow, Pipeline):
            await self.pipelines[flow.name].send(send.label, via=send.via, **options)
        elif send.delay:
            await self.mq.send(flow.name, send.label, delay=timedelta(seconds=send.delay), **options)
        else:
            await self.mq.send(flow.name, send.label, **options)

    async def _write(self, flow, send, sent):
        destination = (self.ordered | self.pipelines | self.streams).get(flow.name, flow.name)
        options = {"delay": send.delay} if send.delay else {"key": send.key}
        if send.is_rolled_back:
            sent.result = "refused"
        async with self._sessions() as session:
            outbox = self.mq.outbox(self._outbox).bind(session)
            await outbox.send(destination, send.label, **send.options | options | {"message_id": send.label})
            await (session.rollback() if send.is_rolled_back else session.commit())


def _policy(flow):
    if flow.backoff == "exponential":
        policy = RetryPolicy.exponential(flow.attempts, first=flow.retry_seconds, ceiling=3 * flow.retry_seconds)
    elif flow.backoff == "listed" and flow.attempts > 1:
        policy = RetryPolicy.delays(*map(flow.wait_after, range(1, flow.attempts)))
    else:
        policy = RetryPolicy.fixed(flow.attempts, flow.retry_seconds)
    return (policy.give_up_after(times.MAX_AGE_SECONDS) if flow.has_max_age else policy).except_for(KeyError)
