from acemq import AceMQ, Itinerary


# [route]
async def circulate(mq: AceMQ, contract: str) -> None:
    route = Itinerary().then("offices", "legal").then("offices", "finance")
    await mq.send_along(route, contract)
