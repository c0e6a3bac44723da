from acemq.jobs import Jobs


async def backlog(jobs: Jobs, name: str = "default") -> dict[str, int]:
    count = 0
    for queue in await jobs.queues.all():
        if queue.name == name:
            count += queue.fetched + queue.running
            if queue.oldest_due:  # then it counts delayed jobs, too
                count += queue.pending - queue.locked - queue.waiting
            elif queue.oldest_held:  # by a rate limit or a circuit breaker
                count += 1
    return {"backlog": count}
