import json
import os
from base64 import b64decode
from dataclasses import dataclass
from typing import Any

from acemq import App, JsonCodec, Message


@dataclass
class TaskCall:
    task: str
    args: list[Any]
    kwargs: dict[str, Any]


class CeleryCodec(JsonCodec):
    def decode(self, body: bytes, into: Any) -> TaskCall:
        outer = json.loads(b64decode(body))
        args, kwargs, _ = json.loads(b64decode(outer["body"]))
        return TaskCall(outer["headers"]["task"], args, kwargs)


app = App(os.environ["ACEMQ_URL"], name="tasks")


@app.consume("celery", TaskCall, codec=CeleryCodec())
async def run(message: Message[TaskCall]) -> None:
    call = message.payload
    print(call.task, call.args, call.kwargs)
