"""An ordered ledger whose handler keeps claims, in each form that a handler can have."""

from acemq import (
    App,
    UnitOfWork,
)


async def ledger_with(engine, form="once", mode=None, **options):
    app, booked = App("memory://", database=engine, **options), []
    ledger = app.ordered("ledger", str).partitions(1).keyed_by(lambda entry: entry[0])
    if mode is not None:
        ledger.on_failure(mode)

    async def pay(entry: str) -> None:
        booked.append(entry)

    async def book(entry: str, unit: UnitOfWork) -> None:
        booked.append(entry)

    async def book_all(entries: list[str], unit: UnitOfWork) -> None:
        booked.append(entries)

    if form == "idempotency":
        ledger.consume(idempotency=app.inbox())(pay)
    elif form == "batches":
        ledger.consume_batches(most=3)(app.once()(book_all))
    else:
        ledger.consume(**({"concurrency": 4} if form == "concurrency" else {}))(app.once()(book))
    await app.create_tables()
    return app, ledger, booked
