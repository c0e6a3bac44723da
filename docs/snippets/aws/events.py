import os
from dataclasses import dataclass
from typing import Any
from urllib.parse import unquote_plus

from acemq import App, Message

app = App(os.environ["ACEMQ_URL"], name="events")


@app.consume("uploads", dict[str, Any])
async def uploaded(message: Message[dict[str, Any]]) -> None:
    # S3 first sends an s3:TestEvent, which has no records.
    for record in message.payload.get("Records", ()):
        print("uploaded", unquote_plus(record["s3"]["object"]["key"]))


@dataclass
class Refund:
    order: str


@dataclass
class RefundEvent:  # of EventBridge; its other fields are ignored
    source: str
    detail: Refund


@app.consume("refunds", RefundEvent)
async def refund(message: Message[RefundEvent]) -> None:
    print("refund of", message.payload.detail.order)
