import os
from collections.abc import Awaitable, Callable

from flask import Flask, current_app

from acemq.jobs import JobContext, Jobs

web, jobs = Flask("shop"), Jobs(os.environ["ACEMQ_JOBS_URL"])


async def in_app_context(
    job: JobContext, proceed: Callable[[], Awaitable[object]]
) -> object:
    with web.app_context():
        return await proceed()


jobs.use(in_app_context)


@jobs.task("welcome")
def welcome(user: str) -> None:
    print(f"Welcome to the {current_app.name}, {user}")


@web.post("/users/<user>")
def sign_up(user: str) -> str:
    return welcome.enqueue_sync(user).id
