"""The stub's HTTP server, in a thread. SQS speaks JSON; SNS and STS take a form and answer in XML."""

import asyncio
import inspect
import json
import re
import threading
from collections import Counter, defaultdict, deque
from contextlib import suppress
from functools import cache
from typing import NamedTuple
from urllib.parse import parse_qsl
from xml.sax.saxutils import escape

import botocore.session
from botocore.validate import validate_parameters

from tests.transports.aws.stub.faults import AnswerLost
from tests.transports.aws.stub.rules import REGION, Refusal
from tests.transports.aws.stub.sns import Sns
from tests.transports.aws.stub.sqs import Sqs

OLDER_CODES = {
    "QueueDoesNotExist": "AWS.SimpleQueueService.NonExistentQueue",
    "QueueDeletedRecently": "AWS.SimpleQueueService.QueueDeletedRecently",
    "PurgeQueueInProgress": "AWS.SimpleQueueService.PurgeQueueInProgress",
    "QueueNameExists": "QueueAlreadyExists",
}
"""SQS also sends the code of its older protocol, which botocore prefers."""


class Call(NamedTuple):
    operation: str
    parameters: dict


class Stub:
    def __init__(self, *, validates=True):
        self.sqs = Sqs()
        self.sns = Sns(self.sqs)
        self.calls: list[Call] = []
        self.open_calls, self.most_open_calls = Counter(), Counter()
        self.always = {}
        """A fault for all calls of an operation."""
        self.keys = {"testing": None}
        """The known access keys, each with the code by which it is refused."""
        self.latency = 0.0
        self._once = defaultdict(deque)
        self._validates, self._bugs = validates, []
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="stub of AWS", daemon=True)
        self._connections = {}

    def __enter__(self):
        self._thread.start()
        self._server = self.run(asyncio.start_server, self._serve, "127.0.0.1", 0)
        self.endpoint = f"http://127.0.0.1:{self._server.sockets[0].getsockname()[1]}"
        self.url = f"sqs://{REGION}?endpoint={self.endpoint}"
        return self

    def __exit__(self, *_):
        self.run(self._shut)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        if self._bugs:
            raise self._bugs[0]

    def once(self, operation, *faults):
        """One fault for each of the next calls of an operation."""
        self._once[operation].extend(faults)

    def calls_of(self, operation):
        return [call.parameters for call in list(self.calls) if call.operation == operation]

    def run(self, function, *arguments, **options):
        """Call a function in the stub's thread."""

        async def call():
            result = function(*arguments, **options)
            return await result if inspect.isawaitable(result) else result

        return asyncio.run_coroutine_threadsafe(call(), self._loop).result(30)

    def cut(self):
        self.run(lambda: [writer.transport.abort() for writer in self._connections.values()])

    async def _shut(self):
        self._server.close()
        await asyncio.sleep(0.001)  # connections that were just accepted
        for task, writer in self._connections.items():
            writer.transport.abort()
            task.cancel()
        await asyncio.gather(*self._connections, return_exceptions=True)

    async def _serve(self, reader, writer):
        self._connections[asyncio.current_task()] = writer
        try:
            with suppress(asyncio.IncompleteReadError, ConnectionError, AnswerLost, asyncio.CancelledError):
                while True:
                    head = (await reader.readuntil(b"\r\n\r\n")).decode()
                    headers = {name.lower(): value for name, value in re.findall(r"\n([\w-]+): ([^\r]*)", head)}
                    body = await reader.readexactly(int(headers["content-length"]))
                    status, extra, text = await self._answer(headers, body)
                    data = text.encode()
                    writer.write(f"HTTP/1.1 {status} -\r\n{extra}Content-Length: {len(data)}\r\n\r\n".encode() + data)
        except Exception as bug:
            self._bugs.append(bug)
        finally:
            del self._connections[asyncio.current_task()]
            writer.close()

    async def _answer(self, headers, body):
        key, service = re.search(r"Credential=([^/]+)/\d+/[^/]+/(\w+)/", headers["authorization"]).groups()
        if service == "sqs":
            operation, parameters = headers["x-amz-target"].partition(".")[2], json.loads(body)
            model = _model(service).operation_model(operation)
        else:
            form = dict(parse_qsl(body.decode(), keep_blank_values=True))
            model = _model(service).operation_model(operation := form["Action"])
            parameters = _from_form(model.input_shape, form, "") or {}
        if self._validates:
            validate_parameters(parameters, model.input_shape)
        try:
            if code := self.keys.get(key, "InvalidClientTokenId"):
                raise Refusal(code, f"The request had the headers {headers}", 403)
            answer = await self._call(self.sqs if service == "sqs" else self.sns, operation, parameters) or {}
        except Refusal as refusal:
            return _write_refusal(service, refusal)
        if service == "sqs":
            return 200, "", json.dumps(answer)
        result = _to_xml(model.output_shape, answer) if model.output_shape else ""
        return 200, "", f"<Response><{operation}Result>{result}</{operation}Result></Response>"

    async def _call(self, service, operation, parameters):
        async def carry_out(parameters):
            answer = getattr(service, operation)(**parameters)
            return await answer if inspect.isawaitable(answer) else answer

        self.calls.append(Call(operation, parameters))
        self.open_calls[operation] += 1
        self.most_open_calls |= self.open_calls
        try:
            if self.latency:
                await asyncio.sleep(self.latency)
            fault = self._once[operation].popleft() if self._once[operation] else self.always.get(operation)
            return await (fault(parameters, carry_out) if fault else carry_out(parameters))
        finally:
            self.open_calls[operation] -= 1


@cache
def _model(service):
    return botocore.session.Session().get_service_model(service)


def _write_refusal(service, refusal):
    if service == "sqs":
        older = f"x-amzn-query-error: {OLDER_CODES.get(refusal.code, refusal.code)};Sender\r\n"
        text = json.dumps({"__type": f"com.amazonaws.sqs#{refusal.code}", "message": refusal.message})
        return refusal.status, older, text
    error = f"<Type>Sender</Type><Code>{refusal.code}</Code><Message>{escape(refusal.message)}</Message>"
    return refusal.status, "", f"<ErrorResponse><Error>{error}</Error></ErrorResponse>"


def _from_form(shape, form, path):
    """Return the value at `path`, or None."""
    if shape.type_name == "structure":
        found = {name: _from_form(each, form, f"{path}.{name}".lstrip(".")) for name, each in shape.members.items()}
        return {name: value for name, value in found.items() if value is not None} or None
    if shape.type_name == "list":
        items = []
        while (item := _from_form(shape.member, form, f"{path}.member.{len(items) + 1}")) is not None:
            items.append(item)
        return items or None
    if shape.type_name == "map":
        key, value = shape.key.serialization.get("name", "key"), shape.value.serialization.get("name", "value")
        entries = {}
        while f"{(entry := f'{path}.entry.{len(entries) + 1}')}.{key}" in form:
            entries[form[f"{entry}.{key}"]] = _from_form(shape.value, form, f"{entry}.{value}")
        return entries or None
    return form.get(path)


def _to_xml(shape, value):
    if shape.type_name == "structure":
        known = [name for name in value if name in shape.members]
        return "".join(f"<{name}>{_to_xml(shape.members[name], value[name])}</{name}>" for name in known)
    if shape.type_name == "list":
        return "".join(f"<member>{_to_xml(shape.member, each)}</member>" for each in value)
    if shape.type_name == "map":
        return "".join(f"<entry><key>{key}</key><value>{escape(each)}</value></entry>" for key, each in value.items())
    return str(value).lower() if isinstance(value, bool) else escape(value)
