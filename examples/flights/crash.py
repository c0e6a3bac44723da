"""A worker of the service that dies at the worst moment, and reports that moment on its standard output.

One booking is committed, and its message is not acknowledged yet. Another is written, and not committed yet. After the
kill, the broker delivers both again: the first must be skipped, and the second must be booked.
"""

import asyncio
import logging
import os
import sys
from typing import Any

from sqlalchemy import event

from acemq import AceMQ, Ack, ConsumeInterceptor, Message
from examples.flights.service import BROKER_URL, Booking, Trip, app, ledger, outbox, pipeline
from examples.flights.setting import KILL, LOG_FORMAT

LAST_MOMENT_SECONDS = 10
"""With very few flights, no second booking may come. The worker then dies this long after its first message."""


def die() -> None:
    os.kill(os.getpid(), KILL)


class WorstMoment(ConsumeInterceptor):
    def __init__(self) -> None:
        self.may_book = asyncio.Event()
        self.has_committed = False

    async def before_handle(self, message: Message[Any]) -> None:
        if isinstance(message.payload, Trip):
            await self.may_book.wait()
            asyncio.get_running_loop().call_later(LAST_MOMENT_SECONDS, die)

    async def after_handle(self, message: Message[Any], decision: Ack) -> None:
        if isinstance(message.payload, Trip) and not self.has_committed:
            print("committed", message.payload.flight, flush=True)
            self.has_committed = True  # From now on, a handler's thread may print and end the process.
            await asyncio.Future()  # The acknowledgement would follow this hook.

    def after_insert(self, _mapper: object, _connection: object, booking: Booking) -> None:
        if self.has_committed:
            print("written", booking.flight, flush=True)
            die()


async def work() -> None:
    moment = WorstMoment()
    event.listen(Booking, "after_insert", moment.after_insert)

    async def intercept(mq: AceMQ) -> None:
        mq.intercept(moment)

    app.on_start(intercept)
    if not BROKER_URL.startswith("sqs"):  # SQS divides the work by itself.
        ledger.sharing(at_most=2, take_over_after=5)  # The next worker need not wait for the other six partitions.
    if sys.platform != "win32":  # Its event loop cannot watch a pipe.
        # The demo never writes to this input, so it becomes readable only if the demo has ended.
        asyncio.get_running_loop().add_reader(sys.stdin, die)
    async with app.lifespan():
        # Outbox records and pipeline messages would survive the kill too, but only return after their lease of 30 s.
        # To spare the reader that wait, this worker has none of them when it dies.
        await (await pipeline.declared()).close()
        while await outbox.store.pending_count():
            await asyncio.sleep(0.1)
        moment.may_book.set()
        await asyncio.Future()


if __name__ == "__main__":
    logging.basicConfig(format=LOG_FORMAT)  # The demo appends the standard error to its log.
    asyncio.run(work())
