"""When a handler with `once` deletes old claims."""

import asyncio
import logging

from acemq.core.claims.idempotency import MAX_STORE_CALL_SECONDS
from acemq.errors import ConfigurationError
from acemq.stores.sql import DbIdempotencyStore

log = logging.getLogger("acemq")


class DuePurges:
    """The inboxes whose purge the next run makes before it has a session. On SQLite, it would wait for that session."""

    def __init__(self) -> None:
        self.inboxes: list[DbIdempotencyStore] = []
        """The threads of plain handlers share this list."""

    def count(self, inbox: DbIdempotencyStore, claims: int) -> None:
        for _ in range(inbox.purges_due_after(claims)):
            self.inboxes.append(inbox)

    async def run(self) -> None:
        """A failure is not that of the waiting message, which may be another tenant's. The next purge catches up."""
        try:
            async with asyncio.timeout(MAX_STORE_CALL_SECONDS):
                while self.inboxes:
                    await self.inboxes.pop().purge_routinely()
        except ConfigurationError as error:
            log.warning("old idempotency claims cannot be deleted: %s", error)
        except Exception:
            self.inboxes.clear()  # The database is down, which the claims report.
