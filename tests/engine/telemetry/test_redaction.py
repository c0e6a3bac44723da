"""The login of a URL and the values of its query reach no log, span or dead letter."""

import traceback

import pytest

import acemq
from acemq import Ack, RetryPolicy, Topology
from acemq.engine.telemetry.redaction import redacted_error, redacted_text, spellings_of
from tests.engine.telemetry.recorded import spans as spans
from tests.support.waiting import LIMIT

KEY = "k3y-" + "of-the-api"  # A traceback quotes the lines of this file.
URL = f"https://shop:{KEY}@rates.example/today?appid={KEY}"


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        (f"503 for url '{URL}'", "503 for url 'https://rates.example/today?appid=…'"),
        (f"with url: /today?a={KEY}&b=&c=O'Neil (Caused by", "with url: /today?a=…&b=&c=… (Caused by"),
        (f'{{"url":"/a?b={KEY}","code":503}}', '{"url":"/a?b=…","code":503}'),
        ("SET half = n/2 WHERE sku=? AND n=?", None),
        ("why?a=b and/or c", None),
    ],
)
def test_a_text_loses_logins_and_the_values_of_queries(text, shown):
    assert redacted_text(text) == (shown or text)


def test_a_hidden_value_is_found_in_each_spelling_unless_it_is_short():
    hidden = spellings_of([{"user": "amy b@x", "pins": [4711, 50, True, None]}, "a\nb\\c"])
    text = "503: True None user 4711 /u/amy%20b%40x amy+b%40x " + repr("a\nb\\c")
    assert redacted_text(text, hidden) == "503: True None ••• ••• /u/••• ••• '•••'"


def test_an_error_without_a_secret_stays_the_same_object():
    error = ExceptionGroup("two", [OSError("a/b"), KeyError("c")])
    error.__cause__ = ValueError("d?")
    assert redacted_error(error) is error


@pytest.mark.parametrize("place", ["__cause__", "__context__", "note", "member", "circle"])
def test_a_stand_in_has_all_but_the_secret(place):
    error = LookupError("no rate")
    if place == "note":
        error.add_note(URL)
    elif place == "member":
        error = BaseExceptionGroup("two", [error, OSError(URL), KeyboardInterrupt()])
    elif place == "circle":
        error.__context__ = OSError(URL)
        error.__context__.__context__ = error
    else:
        setattr(error, place, OSError(URL))

    whole, shown = ("".join(traceback.format_exception(each)) for each in (error, redacted_error(error)))
    assert shown == whole.replace(URL, "https://rates.example/today?appid=…")


@pytest.mark.parametrize("way", ["raised", "cause", "retry", "reject"])
async def test_the_failure_of_a_handler_is_reported_without_them(way, spans, diagnostics, caplog):
    error, asked = ConnectionError(f"503 for {URL}"), []

    async def handle(number: int) -> Ack:
        if way in ("retry", "reject"):
            return Ack.retry(error) if way == "retry" else Ack.reject(str(error))
        if way == "cause":
            raise LookupError("no rate") from error
        raise error

    def retry_for(message, failure):
        asked.append(failure.__cause__ or failure)

    async with acemq.connect("memory://", on_diagnostic=diagnostics.append) as mq:
        await mq.declare(Topology().queue("rates"))
        await mq.send("rates", 1)
        async with mq.consume("rates", int, handle, retry=RetryPolicy.fixed(2, 0), retry_for=retry_for):
            letter = await mq.pull("rates.dlq", bytes, wait=LIMIT)

    assert asked == ([] if way == "reject" else [error, error])
    assert "503 for https://rates.example/today?appid=…" in caplog.text
    failures = [traceback.format_exception(each.failure) for each in diagnostics if each.failure]
    ended = [each.to_json() for each in spans.get_finished_spans()]
    for place in (caplog.text, dict(letter.wire_headers), diagnostics, failures, ended):
        assert KEY not in repr(place)
