"""Stands for the other systems that the examples call."""

calls: list[tuple[object, ...]] = []


class Books:
    async def add(self, account: str, cents: int) -> None:
        calls.append(("add", account, cents))


class Mailer:
    async def send(self, to: str, template: str) -> None:
        calls.append(("mail", to, template))


class Bank:
    async def charge(self, cents: int, *, key: str) -> str:
        calls.append(("charge", cents, key))
        return f"receipt-{key}"

    async def refund(self, receipt: str) -> None:
        calls.append(("refund", receipt))


class Credit:
    async def check(self, order: str) -> str:
        return "granted"


class Courier:
    async def book(self, order: str) -> None:
        calls.append(("book", order))


class Catalog:
    async def price_of(self, sku: str) -> int:
        return {"tea": 220}[sku]


class Search:
    async def index(self, entry: object) -> None:
        calls.append(("index", entry))


books = Books()
mailer = Mailer()
bank = Bank()
credit = Credit()
courier = Courier()
catalog = Catalog()
search = Search()
