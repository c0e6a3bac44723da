"""A server that speaks just enough AMQP to pass as a broker, until a test makes it answer something else."""

import asyncio
from collections import Counter
from contextlib import suppress
from types import TracebackType
from typing import Any, Self

import pamqp.frame
from pamqp import commands


class FakeBroker:
    """`replies` maps a client's method to bytes that are sent instead of the normal answer."""

    def __init__(self, *, frame_max: int = 131_072) -> None:
        self.replies: dict[str, bytes] = {}
        self.properties: dict[str, Any] = {"capabilities": {"publisher_confirms": True}}
        self.accepted = 0
        self.asked: Counter[str] = Counter()
        self._clients: dict[asyncio.Task[None], asyncio.StreamWriter] = {}
        self.answers: dict[str, Any] = {
            "Connection.StartOk": commands.Connection.Tune(2047, frame_max, 60),
            "Connection.Open": commands.Connection.OpenOk(),
            "Connection.Close": commands.Connection.CloseOk(),
            "Channel.Open": commands.Channel.OpenOk(),
            "Channel.Close": commands.Channel.CloseOk(),
            "Confirm.Select": commands.Confirm.SelectOk(),
            "Basic.Qos": commands.Basic.QosOk(),
            "Basic.Consume": commands.Basic.ConsumeOk("consumer"),
            "Queue.Declare": commands.Queue.DeclareOk("queue", 0, 0),
            "Queue.Declare, passive": commands.Channel.Close(404, "NOT_FOUND - no such queue", 50, 10),
        }

    @property
    def url(self) -> str:
        return f"amqp://guest:guest@127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    def send(self, what: bytes) -> None:
        """Send bytes to every connected client."""
        for writer in self._clients.values():
            writer.write(what)

    async def __aenter__(self) -> Self:
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None
    ) -> None:
        self._server.close()
        tasks = list(self._clients)
        for task, writer in list(self._clients.items()):
            writer.transport.abort()
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self.accepted += 1
        self._clients[task] = writer
        with suppress(OSError, EOFError, asyncio.CancelledError):
            await reader.readexactly(8)
            self._answer(writer, 0, "the header", commands.Connection.Start(0, 9, self.properties, "PLAIN", "en_US"))
            while True:
                head = await reader.readexactly(7)
                rest = await reader.readexactly(int.from_bytes(head[3:], "big") + 1)
                _, channel, frame = pamqp.frame.unmarshal(head + rest)
                asked = f"{frame.name}, passive" if getattr(frame, "passive", False) else frame.name
                self.asked[asked] += 1
                if asked in self.answers or asked in self.replies:
                    self._answer(writer, channel, asked, self.answers.get(asked))
        writer.transport.abort()
        del self._clients[task]

    def _answer(self, writer: asyncio.StreamWriter, channel: int, asked: str, answer: Any) -> None:
        writer.write(self.replies[asked] if asked in self.replies else pamqp.frame.marshal(answer, channel))
