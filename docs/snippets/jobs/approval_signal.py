from approval import jobs

from acemq import NotWaitingError


# [signal]
async def approve(job_id: str, approver: str, request_id: str) -> str:
    try:
        await jobs.signal(job_id, "approval", approver, id=request_id)
    except NotWaitingError as error:
        if not error.is_repeat:  # a repeat was received before the job ended
            return "too late"
    return "received"
