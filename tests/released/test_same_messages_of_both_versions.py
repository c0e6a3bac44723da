"""Workers of the last release and of this version serve one queue and one inbox. No work is lost or doubled."""

from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.released import THIS_VERSION
from tests.released.handler_process import program
from tests.stores.places import DATABASES, url_for

SOURCE = Path(__file__).with_name("paying.py").read_text()


@pytest.mark.full
@pytest.mark.parametrize("kind", DATABASES)
@pytest.mark.parametrize("is_old_first", [True, False], ids=["upgrade", "rollback"])
def test_each_version_respects_the_claims_and_refusals_of_the_other(
    released, request, tmp_path, monkeypatch, kind, is_old_first
):
    monkeypatch.setenv("BROKER_URL", f"sqlite:///{tmp_path}/broker.db")
    url, versions = url_for(kind, request, tmp_path), [released, THIS_VERSION]
    with ExitStack() as running:
        first, second = (
            running.enter_context(program(each, url, SOURCE)) for each in (versions if is_old_first else versions[::-1])
        )
        for id, outcome in (("a", "accept"), ("r", "reject"), ("x", "fail")):
            assert (first(f"send {id}:old:0"), first("work", outcome)) == ("sent", id)

        second("send a:old:0 r:old:0 x:old:0")
        assert (second("work accept"), second("paid")) == ("nothing", "a:old")
        assert (first("replay"), second("work accept"), second("paid")) == ("4", "r x", "a:old r:old x:old")
        first("send a:old:0 r:old:0 x:old:0")
        assert (first("work accept"), first("replay")) == ("nothing", "0")

        assert (first("start accept"), second("start accept")) == ("started", "started")
        ids = [f"m{number:02}" for number in range(30)]
        first("send", *(f"{id}:old:{time}" for id in ids for time in (0, 0, 1)))
        for each in (first, second):
            each("finish")
        assert second("paid").split() == sorted(f"{id}:old" for id in ("a", "r", "x", *ids))
