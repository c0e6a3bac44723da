from shop_types import PriceChanged

from acemq import App

app = App(name="shop")
cache: dict[str, int] = {}


# [subscribe]
@app.subscribe("prices", "price.#", PriceChanged, group=None)
async def remember(change: PriceChanged) -> None:
    cache[change.sku] = change.cents
