from acemq import App
from acemq.ops.corrections import correct_dead_letter


async def correct_order(app: App, id: str, order: object, by: str) -> None:
    await correct_dead_letter(app, "orders.dlq", id, order, by=by)
