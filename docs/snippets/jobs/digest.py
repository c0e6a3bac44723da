from clients import mailer
from tasks import jobs


@jobs.task("mail.digest.v1")
async def send_digest(user: str) -> None:
    await mailer.send(user, "Your digest")


# [save]
async def set_digest_time(user_id: int, email: str, hour: int) -> None:
    await jobs.schedules.save(
        f"digest-{user_id}",
        f"0 {hour} * * *",
        send_digest.call(email),
        by=email,
    )
