from clients import catalog

from acemq import AceMQ, App, Topology

app = App(name="pricing")
app.declare(Topology().queue("quotes"))


@app.respond("quotes", str)
async def quote(sku: str) -> int:
    return await catalog.price_of(sku)


async def ask_price(mq: AceMQ, sku: str) -> int:  # in the calling service
    return await mq.request("", "quotes", sku, int, timeout=2)
