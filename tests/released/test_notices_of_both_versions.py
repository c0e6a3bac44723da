"""Workers of the last release and of this version serve one queue and one inbox. Both read each notice."""

from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.released import THIS_VERSION
from tests.released.handler_process import program
from tests.stores.places import DATABASES, url_for

pytestmark = [pytest.mark.full, pytest.mark.parametrize("kind", DATABASES)]

SOURCE = Path(__file__).with_name("announcing.py").read_text()


@pytest.fixture
def workers(released, request, tmp_path, monkeypatch, kind):
    """The worker of the last release and that of this version. They consume only when they are told to."""
    monkeypatch.setenv("BROKER_URL", f"sqlite:///{tmp_path}/broker.db")
    url, started = url_for(kind, request, tmp_path), []
    with ExitStack() as running:
        for version in (released, THIS_VERSION):
            started.append(running.enter_context(program(version, url, SOURCE)))
            assert started[-1]("noted") == "nothing"
        yield started


@pytest.mark.parametrize("is_old_first", [True, False], ids=["upgrade", "rollback"])
def test_each_version_respects_the_refusals_of_the_other_and_reads_its_notices(workers, is_old_first):
    first, second = workers if is_old_first else workers[::-1]
    assert (first("send a:accept r:reject p:park x:fail"), first("work")) == ("sent", "a p r x")
    assert second("notices") == "p:parked:False:of-p r:rejected:True:of-r x:exhausted:True:of-x"
    assert (second("credit"), second("send a:accept r:reject p:park x:fail"), second("work")) == ("given", "sent", "x")
    assert (first("credit"), first("send r:reject:turned"), first("work")) == ("given", "sent", "nothing")
    assert (second("replay"), second("work"), second("notices")) == ("6", "p r", "nothing")
    assert first("noted") == "a:paid p:paid r:paid x:paid"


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


def test_this_version_parks_another_body_under_an_id_that_the_last_release_has_handled(workers):
    old, new = workers
    assert (old("send a:accept"), old("work")) == ("sent", "a")
    assert (new("send a:accept a:accept:turned"), new("work"), new("notices")) == ("sent", "nothing", "nothing")
    assert new("replay") == "1"
    forced_id = old("work")
    assert set(new("noted").split()) == {"a:paid", f"{forced_id}:paid"} != {"a:paid"}
