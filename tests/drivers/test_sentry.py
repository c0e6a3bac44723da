"""Each run has a scope of its own in Sentry, in which its failure is reported."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.waiting import LIMIT_SECONDS


@pytest.mark.parametrize("with_stream", [False, pytest.param(True, marks=pytest.mark.full)])
def test_each_event_names_its_own_customer_and_no_other(with_stream, request, tmp_path):
    broker = request.getfixturevalue("start_rabbitmq")().url if with_stream else "memory://"
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SENTRY")}
    # Sentry patches its whole process.
    database = f"sqlite+aiosqlite:///{tmp_path}/shop.db"
    command = [sys.executable, "-m", "tests.drivers.sentry_service", broker, database]
    printed = subprocess.check_output(
        command, cwd=Path(__file__).parents[2], env=environment, timeout=2 * LIMIT_SECONDS
    )
    events, current_messages = json.loads(printed)

    assert len({event["user"]["id"] for event in events}) == len(events) == 17 + with_stream
    for event in events:
        customer = event["user"]["id"]
        assert event["tags"] == {"region": "north", customer: "yes"}
        assert f"mailing {customer}" in repr(event["breadcrumbs"])
        assert set(re.findall(r"<[a-z-]+[12]>|<halted>|<stream>", repr(event["breadcrumbs"]))) == {customer}
    assert current_messages == [None] * 6
