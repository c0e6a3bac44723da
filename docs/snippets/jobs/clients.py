"""Stand-ins for the clients that a shop would have. They record their calls."""

from collections.abc import AsyncIterator
from datetime import date

calls: list[tuple[object, ...]] = []


class Mailer:
    async def send(self, to: str, text: str) -> None:
        calls.append(("mail", to, text))


class Phone:
    async def send(self, to: str, text: str) -> None:
        calls.append(("sms", to, text))


class Payments:
    async def charge(self, order_id: int, key: str) -> str:
        calls.append(("charge", order_id, key))
        return f"payment-{order_id}"

    async def refund(self, order_id: int, payment_id: str) -> None:
        calls.append(("refund", order_id, payment_id))


class Bank:
    class RefusedError(Exception): ...

    async def withdraw(self, account: str, cents: int) -> None:
        calls.append(("withdraw", account, cents))

    async def deposit(self, account: str, cents: int) -> None:
        if account == "closed":
            raise self.RefusedError(account)
        calls.append(("deposit", account, cents))


class Warehouse:
    async def reserve(self, order_id: int) -> None:
        calls.append(("reserve", order_id))

    async def release(self, order_id: int) -> None:
        calls.append(("release", order_id))

    async def ship(self, order_id: int) -> None:
        calls.append(("ship", order_id))


class Books:
    async def post(self, account: str, cents: int) -> None:
        calls.append(("post", account, cents))

    async def revenue(self, region: str) -> int:
        return 100 * len(region)

    async def report(self, day: date) -> None:
        calls.append(("report", day))


class Catalog:
    async def index(self, product_id: int) -> None:
        calls.append(("index", product_id))

    async def load(self, file: str) -> None:
        calls.append(("load", file))


class Pdf:
    def render(self, invoice_id: int) -> bytes:
        return b"%%PDF invoice %d" % invoice_id


class Crawler:
    def download(self, url: str) -> None:
        calls.append(("download", url))


class Library:
    async def save(self, tenant: str, texts: list[str | None]) -> None:
        calls.append(("save", tenant, texts))


class Billing:
    def __init__(self) -> None:
        self.declined: set[str] = set()
        self.paid: dict[str, int] = {}

    async def charge(self, customer: str, cents: int, key: str) -> bool:
        if customer not in self.declined:
            self.paid.setdefault(key, cents)
        return key in self.paid

    async def remind(self, customer: str) -> None:
        calls.append(("remind", customer))

    async def close(self, customer: str) -> None:
        calls.append(("close", customer))


class Model:
    async def stream(self, question: str) -> AsyncIterator[str]:
        yield "You ask: "
        yield question


library, billing, model = Library(), Billing(), Model()
mailer, phone, payments, warehouse = Mailer(), Phone(), Payments(), Warehouse()
bank = Bank()
books, catalog, pdf, crawler = Books(), Catalog(), Pdf(), Crawler()
