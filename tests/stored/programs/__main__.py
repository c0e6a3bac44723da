"""Writes all data into one store. Arguments: its URL, and a folder for large payloads."""

import asyncio
import logging
import sys

from tests.stored.programs import claims, jobs, kafka, messages, once, outbox

ON_EACH_STORE = (
    messages.leave_failures,
    messages.leave_ordered,
    messages.leave_a_pipeline,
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
    outbox.leave_records,  # after the programs that run a relay
    outbox.leave_a_hop,
    claims.leave_an_offset_and_a_schema,
)


async def main(url, payloads):
    if url.startswith("kafka"):
        await kafka.leave_records(url)
        return
    await messages.leave_messages(url, payloads)
    for leave in ON_EACH_STORE if url.startswith("redis") else ON_EACH_STORE + ON_DATABASES:
        await leave(url)


if __name__ == "__main__":
    logging.disable()  # the failures are intended
    asyncio.run(main(*sys.argv[1:]))
