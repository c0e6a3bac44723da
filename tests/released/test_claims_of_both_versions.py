"""The last release and this version share a table of claims, as they do in a rolling deploy."""

from pathlib import Path

import pytest

from tests.released import THIS_VERSION
from tests.released.handler_process import program
from tests.stores.places import DATABASES, url_for
from tests.support.tiers import in_ci


@pytest.mark.full
@pytest.mark.parametrize("kind", DATABASES)
def test_a_message_is_handled_once_by_whichever_version_comes_first(released, request, tmp_path, kind):
    url = url_for(kind, request, tmp_path)
    with program(released, url) as old:
        assert old("beside", "orders", "a") == "orders a"
        assert old("once", "orders", "a,A") == "orders A"
        with program(THIS_VERSION, url) as new:
            assert new("beside", "orders", "a,A,b") == "orders b"
            assert new("once", "orders", "a,A,b,B") == "orders B"
            assert old("beside", "orders", "a,b,B,c") == "orders c"
            assert old("once", "orders", "b,B,c") == "nothing"
            # An event for two queues is lost in neither, whichever version has handled it in one.
            assert new("beside", "mails,orders", "c,d,d") == "mails c,mails d,orders d"
            assert new("once", "mails,orders", "d,e") == "mails e,orders e"
            assert old("once", "orders", "d,e,f") == "orders f"


@pytest.mark.full
@pytest.mark.parametrize("kind", DATABASES)
def test_a_step_runs_once_in_whichever_version_comes_first(released, request, tmp_path, kind):
    url = url_for(kind, request, tmp_path)
    with program(THIS_VERSION, url) as new:
        assert new("step", "billing", "a") == "billing.check a"
        with program(released, url) as old:
            assert old("step", "billing", "a,b") == "billing.check b"
        assert new("step", "billing", "a,b") == "nothing"
        assert new("step", "billing,shipping", "c") == "billing.check c,shipping.check c"


@pytest.mark.full
@pytest.mark.parametrize("kind", ["sqlite", *in_ci("postgresql"), "mariadb"])
def test_apps_share_claims_records_and_jobs(released, request, tmp_path, kind):
    url, source = url_for(kind, request, tmp_path), Path(__file__).with_name("banking.py").read_text()
    with program(released, url, source) as old:
        assert old("debit a") == "a"
        assert old("read search 1") == "search-1"
        with program(THIS_VERSION, url, source) as new:
            assert new("finish") == "job-a record-a"
            assert new("debit a b") == "b"
            assert old("debit a b") == "nothing"
            assert old("finish") == "job-b record-b"
            assert new("read search,billing 1 2 2") == "billing-1 billing-2 search-2"
            assert old("read search 1 2 3") == "search-3"
            assert new("read search 2 3") == "nothing"
