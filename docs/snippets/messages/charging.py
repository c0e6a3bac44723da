import provider

from acemq import App, Message, Topology

app = App(name="billing")
app.declare(Topology().queue("charges"))


# [handler]
@app.consume("charges", int)
async def charge(message: Message[int]) -> None:
    await provider.charge(message.payload, key=message.id)
