from acemq.jobs import Jobs


async def correct_address(jobs: Jobs, job_id: str, to: str, by: str) -> None:
    job = await jobs.dead.get(job_id)
    if job is None:
        raise LookupError(f"{job_id} is not a dead job")
    arguments = {**(job.arguments or {}), "to": to}
    await jobs.dead.edit(
        job.id, revision=job.revision, arguments=arguments, by=by
    )
    await jobs.dead.requeue(job.id, by=by)
