"""Ends the sessions of a database, and makes the pool log in again."""

import asyncio
from contextlib import suppress

import acemq
from acemq._drivers.sql.pool_gate import LOAD_CALLS
from tests.services import Database, PostgreSQL
from tests.transports.sql.parts import parts_of


def end_sessions(server: Database, database: str) -> None:
    """As `idle_session_timeout` and `wait_timeout` do."""
    if isinstance(server, PostgreSQL):
        # With a time limit, it returns only when the session has ended.
        server.execute(f"SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE datname = '{database}'")
        return
    for line in server.execute(f"SELECT id FROM information_schema.processlist WHERE db = '{database}'").splitlines():
        if line.isdecimal():
            with suppress(RuntimeError):  # it has ended by itself meanwhile
                server.execute(f"KILL {line}")


async def load_pool(mq: acemq.AceMQ) -> list[object]:
    """Make enough calls at once for the pool to log in again, and return their errors."""
    run = parts_of(mq).reconnector.run_now
    calls = (run(lambda each: each.exec_driver_sql("SELECT 1")) for _ in range(2 * LOAD_CALLS))
    return [each for each in await asyncio.gather(*calls, return_exceptions=True) if isinstance(each, Exception)]
