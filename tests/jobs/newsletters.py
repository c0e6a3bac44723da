"""Tasks that catch `Exception` around each mail. In its first run, each waits at one mail until it is to stop."""

import asyncio
import logging
import os
import time
from pathlib import Path

from acemq.jobs import JobContext, Jobs, current_job

MAILS, SLOW_MAIL = 6, 2


def program(folder):
    jobs = Jobs(f"sqlite:///{folder}/jobs.db")

    def note(mail):
        line = f"{current_job().id} {mail}\n"
        with Path(folder, "sent").open("a") as sent:
            sent.write(line)
        return mail == SLOW_MAIL and Path(folder, "sent").read_text().count(line) == 1

    def send(mail: int) -> str:
        if note(mail):
            while not current_job().cancelled:
                time.sleep(0.02)
        return "sent"

    async def send_async(mail: int) -> None:
        if note(mail):
            await asyncio.Event().wait()

    @jobs.task("plain.steps")
    def in_steps(job: JobContext) -> None:
        for mail in range(MAILS):
            try:
                job.step_sync(f"mail {mail}", send, mail)
            except Exception:
                logging.exception("one bad address must not stop the others")

    @jobs.task("plain.checks")
    def with_checks(job: JobContext) -> None:
        for mail in range(MAILS):
            try:
                job.raise_if_cancelled()
                send(mail)
            except Exception:
                logging.exception("one bad address must not stop the others")

    @jobs.task("async.steps")
    async def in_async_steps(job: JobContext) -> None:
        for mail in range(MAILS):
            try:
                await job.step(f"mail {mail}", send_async, mail)
            except Exception:
                logging.exception("one bad address must not stop the others")

    return jobs, (in_steps, with_checks, in_async_steps)


if "NEWSLETTERS" in os.environ:
    jobs, _ = program(os.environ["NEWSLETTERS"])
