"""A bank whose handlers reject a negative amount. Its ledger halts at any other, until it is opened."""

from acemq import Ack, FatalError, RetryPolicy, Topology, UnitOfWork
from tests.ops.explain.order_shop import Service
from tests.support.waiting import until_async


class Bank(Service):
    def __init__(self, url, engine, tag=""):
        super().__init__(url, engine, name="bank")
        app = self.app
        app.jobs()
        self.is_open = False
        self.payments, self.events = f"payments{tag}", f"events{tag}"
        app.declare(Topology().queue(self.payments, dead_letter=True))
        self.ledger = app.ordered(f"ledger{tag}", dict).partitions(1).keyed_by(lambda _: "a-7")

        async def pay(entry: dict, unit: UnitOfWork) -> Ack | None:
            return Ack.reject("the amount is negative") if entry["n"] < 0 else None

        async def check(entry: dict, unit: UnitOfWork) -> dict:
            return entry

        async def settle(entry: dict, unit: UnitOfWork) -> None:
            if entry["n"] < 0:
                raise FatalError("the amount is negative")

        @self.ledger.consume(retry=RetryPolicy.none())
        @app.once()
        async def book(entry: dict, unit: UnitOfWork) -> Ack | None:
            if entry["n"] >= 0 and not self.is_open:
                raise FatalError("the account is closed")
            return await pay(entry, unit)

        app.consume(self.payments, dict)(app.once()(pay))
        app.subscribe(self.events, "paid", dict, group="bank")(app.once()(pay))
        self.review = (
            app.pipeline(f"review{tag}", dict).step("check", app.once()(check)).step("settle", app.once()(settle))
        )

    async def until_dead(self, source):
        await until_async(self.app.mq.replay(source).pending)
