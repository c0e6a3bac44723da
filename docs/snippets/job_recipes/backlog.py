from acemq.jobs import Jobs


async def backlog(jobs: Jobs, name: str = "default") -> dict[str, int]:
    count = 0
    for queue in await jobs.queues.all():
        if queue.name == name:
            count += queue.fetched + queue.running
            if queue.oldest_due:
                # `pending` includes delayed and suspended jobs, which need no
                # worker. So count at most 10 jobs for each second of lag.
                lag = await jobs.store.now() - queue.oldest_due
                most = 10 * max(int(lag.total_seconds()), 1)
                count += min(queue.pending - queue.locked - queue.waiting, most)
            elif queue.oldest_held:  # by a rate limit or a circuit breaker
                count += 1
    return {"backlog": count}
