"""Workers of 0.6.0 and of this version serve one queue and one inbox. Each failure has one notice that both read."""

from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.released.handler_process import THIS_VERSION, program
from tests.stores.places import DATABASES, url_for

pytestmark = [pytest.mark.full, pytest.mark.parametrize("kind", DATABASES)]

SOURCE = Path(__file__).with_name("announcing.py").read_text()


@pytest.fixture
def workers(releases, request, tmp_path, monkeypatch, kind):
    """The worker of 0.6.0 and that of this version. They consume only when they are told to."""
    monkeypatch.setenv("BROKER_URL", f"sqlite:///{tmp_path}/broker.db")
    url, started = url_for(kind, request, tmp_path), []
    with ExitStack() as running:
        for version in (releases["5d4755be"], THIS_VERSION):
            started.append(running.enter_context(program(version, url, SOURCE)))
            assert started[-1]("noted") == "nothing"
        yield started


def test_the_previous_release_respects_the_refusals_of_this_version_and_reads_its_notices(workers):
    old, new = workers
    assert (new("send a:accept r:reject p:park x:fail"), new("work")) == ("sent", "a p r x")
    assert old("notices") == "p:parked r:rejected x:exhausted"
    assert (old("credit"), old("send a:accept r:reject p:park x:fail"), old("work")) == ("given", "sent", "x")
    assert (new("credit"), new("send r:reject:turned"), new("work")) == ("given", "sent", "nothing")
    assert (old("replay"), old("work"), old("notices")) == ("6", "p r", "nothing")
    assert new("noted") == "a:paid p:paid r:paid x:paid"


def test_this_version_respects_the_refusals_of_the_previous_release_and_reads_its_notices(workers):
    old, new = workers
    assert (old("send a:accept r:reject p:park x:fail"), old("work")) == ("sent", "a p r x")
    assert new("notices") == "p:parked:False:None r:rejected:True:None x:exhausted:True:None"
    assert (new("credit"), new("send a:accept r:reject p:park x:fail"), new("work")) == ("given", "sent", "x")
    assert (new("replay"), new("work"), new("notices")) == ("5", "p r", "nothing")
    assert old("noted") == "a:paid p:paid r:paid x:paid"


def test_together_they_do_each_work_once_and_give_each_failure_one_notice(workers):
    old, new = workers
    sends = [f"m{number:02}:{('accept', 'reject', 'park')[number % 3]}" for number in range(60)]
    ids = [each.partition(":")[0] for each in sends]
    assert (old("start"), new("start")) == ("started", "started")
    assert old("send", *(each for each in sends for _ in range(2))) == "sent"
    assert sorted({*old("finish").split(), *new("finish").split()} - {"nothing"}) == ids
    told = [each.split(":")[:3] for each in new("notices").split()]
    how = {1: ["rejected", "True"], 2: ["parked", "False"]}
    assert told == [[id, *how[number % 3]] for number, id in enumerate(ids) if number % 3]
    assert new("noted").split() == [f"{id}:paid" for id in ids[::3]]

    assert (old("credit"), new("credit"), old("replay")) == ("given", "given", "80")
    assert (old("start"), new("start")) == ("started", "started")
    for each in workers:
        each("finish")
    assert (new("noted").split(), old("notices")) == ([f"{id}:paid" for id in ids], "nothing")
