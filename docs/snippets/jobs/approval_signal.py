from approval import DAY, jobs
from clients import mailer

from acemq import NotWaitingError
from acemq.jobs import JobSnooze


# [signal]
async def approve(job_id: str, approver: str) -> str:
    try:
        await jobs.signal(job_id, "approval", approver)
    except NotWaitingError as error:
        if not error.is_repeat:  # a repeat was received before the job ended
            return "too late"
    return "approved"


# [remind]
@jobs.task("order.remind.v1")
async def remind(job_id: str) -> JobSnooze | None:
    if not await jobs.read.waits(job_id):
        return None
    await mailer.send("sales@example.org", f"Please approve {job_id}")
    return JobSnooze(DAY)
