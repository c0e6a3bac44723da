"""A backup that lasts for a whole run of the soak, on each PostgreSQL server."""

from benches import aging
from tests.services import PostgreSQL

DEAD_MESSAGES = 200_000
DEAD_RECORDS = DEAD_JOBS = 60_000
"""So many that the queues, the relays and the workers use floors from the start."""


def begin_backup(servers):
    """Keep dead rows from being removed, and add many. The queues and tables must exist."""
    for server in {each.port: each for each in (servers.broker, servers.database)}.values():
        if isinstance(server, PostgreSQL):
            # It keeps dead rows as an open snapshot does, and outlasts each kill of the server.
            server.execute("BEGIN; SELECT txid_current(); PREPARE TRANSACTION 'backup'")
    aging.age(servers.database.url, aging.outbox(), DEAD_RECORDS)
    aging.age(servers.database.url, aging.jobs("work"), DEAD_JOBS)
    if isinstance(servers.broker, PostgreSQL):
        aging.age(servers.broker.url, aging.messages("^(?!.*[.](dlq|parked)$)"), DEAD_MESSAGES)
