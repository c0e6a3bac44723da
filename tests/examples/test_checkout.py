"""The second half of the shop, run as its readers run it: sums of money, shelves, reminders and scans come out even."""

import asyncio
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


@pytest.mark.full
@pytest.mark.timeout(150)
@pytest.mark.parametrize("broker", ["memory", "rabbitmq", "sqlite"])
async def test_every_order_is_sent_and_paid_or_undone(
    broker: str, request: pytest.FixtureRequest, tmp_path: Path
) -> None:
    match broker:
        case "rabbitmq":
            url: str = request.getfixturevalue("rabbit_url")
        case "sqlite":
            url = f"sqlite:///{tmp_path / 'messages.db'}"
        case _:
            url = "memory://"
    command = [sys.executable, "-m", "examples.shop.checkout", "--broker", url]
    done = await asyncio.to_thread(
        subprocess.run, command, cwd=ROOT, capture_output=True, text=True, timeout=140, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert "All sums are right." in done.stdout
    undone = re.search(r"(\d+) undone, (\d+) refunds late", done.stdout)
    assert undone is not None
    assert int(undone[1]) > 34, "out of stock, or without a courier"
    assert int(undone[2]) >= 1, "a refund that failed at first was made all the same"
