# [first]
from acemq import AceMQ, Message


async def replay_orders(mq: AceMQ) -> int:
    result = await mq.replay("orders.dlq").at_rate(50).run()
    return result.replayed


# [select]
def of_acme(message: Message[bytes]) -> bool:
    return message.headers.get("x-tenant") == "acme"


async def replay_acme(mq: AceMQ) -> int:
    result = await mq.replay("orders.dlq").run(where=of_acme, limit=100)
    return result.replayed


# [faults]
async def replay_outages(mq: AceMQ) -> None:
    replay = mq.replay("orders.dlq")
    for group in await replay.faults():
        if "try again later" in group.text:
            await replay.run(fault=group.fault)
