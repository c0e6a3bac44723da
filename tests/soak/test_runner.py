"""The course of a run, in virtual time, with a model of the worker's files instead of servers and workers."""

import asyncio
import time
from types import SimpleNamespace

import pytest

from tests.soak.program import Plan, Program, hold_file, quiet_file
from tests.soak.runner import Soak

pytestmark = pytest.mark.virtual_time

CLIENT_FILES = 13
CLIENT_SECONDS = 30


class ModelledSoak(Soak):
    """Each fault opens a client, which ends by a timer after the fault, and leaks so many files."""

    def __init__(self, folder, seconds, leak):
        servers = SimpleNamespace(megabytes_on_disk=lambda: 0)
        super().__init__(servers, folder, seed=1, seconds=seconds, rate=100, kills_per_minute=10)
        self._leak, self._megabytes, self._files = leak, [100], [200]
        self.fault_ends, self.counted_at = [], []

    async def play(self):
        await self._play()
        return self._result("Kafka", "PostgreSQL", "abc")

    async def _carry_out(self, kill):
        await asyncio.sleep(kill.at)
        assert self._is_sending
        await asyncio.sleep(kill.seconds)
        self.fault_ends.append(time.monotonic())

    def _count_files(self):
        assert not self._is_sending
        assert quiet_file(self._record).exists()
        self.counted_at.append(now := time.monotonic())
        clients = sum(now < end + CLIENT_SECONDS for end in self.fault_ends)
        return 200 + CLIENT_FILES * clients + self._leak * len(self.fault_ends)


def failures_of_files(result):
    return [each for each in result.failures if each.startswith("file handles")]


async def test_files_are_counted_a_minute_after_the_last_fault_of_each_half(tmp_path):
    soak = ModelledSoak(tmp_path, seconds=600, leak=0)
    result = await soak.play()
    assert (str(result.files), failures_of_files(result)) == ("200 → 200", [])
    assert {sum(end < at for end in soak.fault_ends) for at in soak.counted_at} == {50, 100}
    assert min(at - end for at in soak.counted_at for end in soak.fault_ends if end < at) >= 60


@pytest.mark.parametrize(("leak", "failures"), [(0.2, []), (0.22, ["file handles grow: 211 → 222"])])
async def test_a_leak_of_more_than_10_files_in_the_second_half_fails_a_run(tmp_path, leak, failures):
    assert failures_of_files(await ModelledSoak(tmp_path, seconds=600, leak=leak).play()) == failures


async def test_a_short_run_has_all_its_faults_and_no_quiet_minute(tmp_path):
    soak = ModelledSoak(tmp_path, seconds=72, leak=0)
    await soak.play()
    assert (len(soak.fault_ends), soak.counted_at) == (12, [])


@pytest.mark.parametrize(("is_quiet", "sends"), [(True, 10), (False, 30)])
async def test_a_sender_makes_up_for_a_pause_but_not_for_a_quiet_minute(tmp_path, is_quiet, sends):
    record, unused, sent = str(tmp_path / "history"), "postgresql://localhost/unused", []
    plan = Plan(name="w0.0", record=record, broker="memory://", database=unused, job_store=unused, rate=400, seed=1)

    async def send(ids):
        sent.append(ids)

    hold_file(record, "job").touch()
    if is_quiet:
        quiet_file(record).touch()
    sending = asyncio.create_task(Program(plan)._send("job", send))  # once a second
    await asyncio.sleep(60.1)
    hold_file(record, "job").unlink()
    await asyncio.sleep(9.5)
    sending.cancel()
    assert len(sent) == sends
