"""Stands for the reader's own code: the client of a parcel carrier."""

booked: list[str] = []


class UnknownAddressError(Exception):
    pass


class RateLimitError(Exception):
    pass


async def book(order_id: str, address: str) -> None:
    booked.append(order_id)


async def book_all(order_ids: list[str]) -> None:
    booked.extend(order_ids)


async def cancel(order_id: str) -> None:
    booked.remove(order_id)


async def fetch_rates() -> dict[str, int]:
    return {"standard": 490}


def print_label(order_id: str) -> str:
    return f"{order_id}.pdf"
