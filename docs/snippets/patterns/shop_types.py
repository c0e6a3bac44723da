"""The payload classes that the examples share."""

from dataclasses import dataclass


@dataclass
class Order:
    id: str
    cents: int


@dataclass
class Charged:
    order: str
    receipt: str


@dataclass
class Login:
    user: str


@dataclass
class BookCourier:
    order: str


@dataclass
class OrderPlaced:
    order: str


@dataclass
class PriceChanged:
    sku: str
    cents: int
