"""Writes all data into one store. Arguments: its URL, and a folder for large payloads."""

import asyncio
import logging
import sys

from tests.stored.programs import claims, doubts, jobs, kafka, messages, once, outbox, stop_marks, workflows

ON_EACH_STORE = (
    messages.leave_failures,
    messages.leave_ordered,
    messages.leave_a_pipeline,
    stop_marks.leave_a_stop_mark,
    doubts.leave_a_changed_result,
    claims.leave_claims,
    claims.leave_claims_of_steps,
    claims.leave_fingerprints,
    jobs.leave_a_result,
    jobs.leave_jobs,
    jobs.leave_a_failed_step,
    jobs.leave_sagas,
    jobs.leave_suspended_jobs,
    jobs.leave_groups,
)
ON_DATABASES = (
    once.leave_refusals,
    once.leave_claims_of_readers,
    once.leave_notices,
    once.leave_a_held_key,
    once.leave_steps_without_once,
    doubts.leave_old_messages,
    workflows.leave_children_of_once,
    outbox.leave_records,  # after the programs that run a relay
    outbox.leave_a_hop,
    outbox.leave_a_place_on_kafka,
    doubts.leave_a_doubtful_send,
    claims.leave_an_offset_and_a_schema,
)
IN_THE_PAST = (workflows.leave_subscriptions, workflows.leave_children, workflows.leave_invoices, workflows.leave_rates)
"""These come last, because a worker with a later clock would end their waits."""


async def main(url, payloads):
    if url.startswith("kafka"):
        await kafka.leave_records(url)
        return
    await messages.leave_messages(url, payloads)
    on_this_store = ON_EACH_STORE if url.startswith("redis") else ON_EACH_STORE + ON_DATABASES
    for leave in on_this_store + IN_THE_PAST:
        await leave(url)


if __name__ == "__main__":
    logging.disable()  # the failures are intended
    asyncio.run(main(*sys.argv[1:]))
