"""A program for `acemq send --app`."""

from dataclasses import dataclass

from acemq import App, EncryptedCodec, JsonCodec, Keyring, MsgpackCodec, Topology, one_of


@dataclass
class Entry:
    account: str
    cents: int


async def check(entry: Entry) -> Entry:
    return entry


app = App()
ledger = app.ordered("ledger", Entry).partitions(8).keyed_by(lambda entry: entry.account)
payments = app.pipeline("payments", Entry).step("check", check).elsewhere("book", Entry)

mixed = App()
mixed.ordered("ledger", one_of(Entry, int, names={"entry": Entry, "total": int})).partitions(8)

packed = App(codec=MsgpackCodec())
packed.declare(Topology().queue("orders"))

CIPHER = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))
discreet = App()
discreet.declare(Topology().queue("salaries", dead_letter=True))


@discreet.consume("salaries", Entry, codec=CIPHER)
async def pay(message) -> None: ...
