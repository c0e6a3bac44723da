"""Types of payloads for tests in which their fields do not matter."""

from dataclasses import dataclass


@dataclass
class Order:
    id: str


@dataclass
class OrderPlaced:
    order: str


@dataclass
class BookCourier:
    order: str
