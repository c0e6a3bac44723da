from checkout import place_order


# [result]
async def buy(order_id: int) -> str:
    handle = await place_order.enqueue(order_id)
    return await handle.result(timeout=30)
