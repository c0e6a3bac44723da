import hmac
import os

from fastapi import FastAPI, Request

from acemq import App
from acemq.deck import Deck, Operator
from acemq.jobs import Jobs

SECRET = os.environ["PROXY_SECRET"].encode()

app = App()
jobs = Jobs(os.environ["ACEMQ_JOBS_URL"])


async def authorize(request: Request) -> Operator | None:
    headers = request.headers
    secret = headers.get("x-proxy-secret", "").encode()
    if not secret or not hmac.compare_digest(secret, SECRET):
        return None
    groups = headers.get("x-forwarded-groups", "").split(",")
    role = "operate" if "on-call" in groups else "view"
    return Operator(headers["x-forwarded-user"], role)


web = FastAPI(lifespan=app.lifespan)
web.mount("/deck", Deck(app, jobs=jobs, authorize=authorize, title="shop"))
