import httpx
from clients import library

from acemq import RetryPolicy, ThrottledError
from acemq.jobs import JobContext, Jobs, Rate

jobs = Jobs("sqlite:///jobs.db")
http = httpx.AsyncClient(base_url="https://model.example.org")


def tokens(page: str) -> int:
    return len(page) // 4 + 1


# [ask]
@jobs.task(
    "model.ask.v1",
    queue="model",
    retry=RetryPolicy.fixed(20, delay=30),  # Each 429 uses an attempt.
    retry_after_crash=True,
    rate=Rate(800_000, per=60),
    group_rate=Rate(50_000, per=60),
)
async def ask(page: str) -> str:
    answer = await http.post("/translate", json={"text": page})
    if answer.status_code == 429:  # This pauses only the job's tenant.
        raise ThrottledError(retry_after=answer.headers.get("retry-after"))
    return answer.raise_for_status().text


# [translate]
@jobs.task("document.v1", retry_after_crash=True)
async def translate(job: JobContext, tenant: str, pages: list[str]) -> None:
    calls = [
        ask.options(group=tenant, cost=tokens(page)).call(page)
        for page in pages
    ]
    children = await job.step("start", jobs.enqueue_many, calls)
    outcomes = await job.wait_for_jobs(
        "pages", children, return_exceptions=True
    )
    texts = [each if isinstance(each, str) else None for each in outcomes]
    await job.step("save", library.save, tenant, texts)


# [follow]
async def follow(job_id: str) -> None:
    async for update in translate.handle(job_id).watch():
        print(f"{update.state}: {update.done} of {update.total}")
