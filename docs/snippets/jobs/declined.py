import httpx

from acemq import FatalError
from acemq.jobs import current_job

provider = httpx.AsyncClient(base_url="https://payments.example")


# [charge]
async def charge(order_id: int) -> str:
    headers = {"Idempotency-Key": current_job().step_key}
    response = await provider.post(
        "/charges", json={"order": order_id}, headers=headers
    )
    if response.status_code == 402:
        raise FatalError("the card was declined")
    return response.raise_for_status().json()["id"]
