"""The demo's workflow: a passenger who has missed a connection gets another flight."""

from collections.abc import Awaitable, Callable
from datetime import timedelta

from acemq import RetryPolicy
from acemq.jobs import JobContext, Jobs

TICKET_RETRY = RetryPolicy.fixed(3, 5)
ANSWER_TIME = timedelta(seconds=40)
OUTAGE = timedelta(seconds=100)


class TicketingClosed(Exception):
    pass


class Rebooking:
    def __init__(self, jobs: Jobs, sleep: Callable[[timedelta], Awaitable[None]]) -> None:
        self._jobs = jobs
        self._sleep = sleep
        self._is_ticketing_closed = False
        self._task = jobs.task("passengers.rebook", queue="notices", retry=RetryPolicy.none())(self._rebook)

    async def _rebook(self, job: JobContext, booking: str) -> None:
        await job.step("find a flight", self._service(6, "UA1696"))
        await job.step("offer it", self._service(2, None))
        await job.wait_for("accepted", bool, timeout=timedelta(days=1))
        await job.step("reserve a seat", self._service(9, "14C"))
        try:
            await job.step("issue the ticket", self._issue_ticket, retry=TICKET_RETRY)
        except TicketingClosed:
            await job.step("tell the desk", self._service(1, None))
            raise
        await job.step("send the ticket", self._service(2, None))

    def _service(self, seconds: float, answer: str | None) -> Callable[[], Awaitable[str | None]]:
        async def call() -> str | None:
            await self._sleep(timedelta(seconds=seconds))
            return answer

        return call

    async def _issue_ticket(self) -> str:
        await self._sleep(timedelta(seconds=3))
        if self._is_ticketing_closed:
            raise TicketingClosed("the ticketing system is closed for maintenance")
        return "016-2401337754"

    async def fail_one(self) -> None:
        """Leave one workflow that waits for its signal, and one that is dead after a failed step."""
        self._is_ticketing_closed = True
        await self._task.enqueue("K7Q2LM")
        failing = await self._task.enqueue("X4RT9B")
        await self._sleep(ANSWER_TIME)
        await self._jobs.signal(failing.id, "accepted", True, by="passenger")
        await self._sleep(OUTAGE - ANSWER_TIME)
        self._is_ticketing_closed = False
