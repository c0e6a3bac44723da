"""A reader of a stream that has stopped, resumed and passed on with the page alone."""

import pytest

from acemq import MemoryJobStore
from acemq.deck import Deck
from acemq.jobs import Jobs
from tests.deck.shop import Visitor, by_header
from tests.patterns.streams.apps import app_with
from tests.patterns.streams.readers import Seen, named
from tests.support.waiting import until


@pytest.mark.usefixtures("one_process")
async def test_a_stopped_reader_is_resumed_and_its_entry_skipped_once_by_those_who_may(rabbit_url, name, diagnostics):
    seen = Seen({1: RuntimeError("no such user"), 2: RuntimeError("broken"), 3: RuntimeError("the next")})
    app, stream = app_with(name, seen, url=rabbit_url, control="all", on_diagnostic=diagnostics.append)

    async def until_stop(number):
        await until(lambda: len(named(diagnostics, "reader.stopped")) == number)

    async with app.lifespan(), Jobs(MemoryJobStore()) as jobs:
        deck = Deck(app, jobs=jobs, authorize=by_header)
        viewer, operator, amy = (Visitor(deck, role) for role in ("view", "operate", "purge"))
        await stream.publish_many(range(4))
        await until_stop(1)
        shown = await viewer.press(await viewer.open(), "See the reader")
        assert ("needs the role operate" in shown.text, "no such user" in shown.text) == (True, False)
        assert "acts/" not in shown.html
        assert "no such user" in (await operator.press(await operator.open(), "See the reader")).text

        del seen.answers[1]
        reader = await operator.open(shown.response.url)
        assert (await viewer.press(reader, "Resume at offset 1")).status == 403
        assert "Skip the entry" not in reader.text
        assert "The reader is resumed" in (await operator.press(reader, "Resume at offset 1")).text
        await until_stop(2)

        form = await amy.press(await amy.open(shown.response.url, said="anew"), "Skip the entry")
        assert (await operator.press(form, "Skip 1", confirm="skip 1")).status == 403
        assert (await amy.press(form, "Skip 1", confirm="yes")).status == 400
        assert "The entry is skipped" in (await amy.press(form, "Skip 1", confirm="skip 1")).text
        await until_stop(3)
        assert ((await amy.press(form, "Skip 1", confirm="skip 1")).status, seen) == (409, [0, 1, 1, 2, 3])
        assert [each.action for each in (await jobs.audit.page()).rows] == ["skip_entry", "resume_reader"]
        await app.mq.delete(name, "exchange")
        await app.mq.delete(name)
