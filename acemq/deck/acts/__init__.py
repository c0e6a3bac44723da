"""The acts, by the name in their address. Each calls what the command of the same purpose calls."""

from acemq.deck.acts import jobs, messages, outbox, processes, queues, schedules

SINGLE_ACTS = {**queues.ACTS, **jobs.ACTS, **messages.ACTS, **schedules.ACTS, **processes.ACTS}
BULK_ACTS = {**jobs.BULK_ACTS, **messages.BULK_ACTS, **outbox.BULK_ACTS}
