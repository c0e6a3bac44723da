"""How the jobs of an app have ended."""


async def ends_of(handles):
    return {(job.state, job.attempt) for job in [await handle.get() for handle in handles]}
