"""Stands in for the reader's own code on the pages about moving to acemq."""

calls: list[tuple[str, object]] = []


def fetch_price(item: str) -> int:
    return len(item)


async def post_entry(account: str, cents: int) -> None:
    calls.append((account, cents))


async def book_carrier(order: str) -> None:
    calls.append(("carrier", order))
