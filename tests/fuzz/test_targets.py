"""CI does not fuzz. These tests keep the targets and the fuzzer working."""

import subprocess
from importlib import import_module
from random import Random

import pytest

from tests.fuzz.__main__ import PACKAGE, TARGETS, main
from tests.fuzz.engine import Coverage, Fuzzer


@pytest.mark.full
@pytest.mark.parametrize("name", TARGETS)
def test_a_target_passes_its_seeds(name):
    target = import_module(f"tests.fuzz.{name}")
    with target.checker() as check:
        for seed in (b"", *target.SEEDS):
            check(seed)


def test_the_modules_that_guide_the_targets_exist():
    assert [each for patterns in TARGETS.values() for each in patterns if not any(PACKAGE.glob(f"{each}.py"))] == []


def test_an_unknown_target_is_refused_with_the_known_ones():
    assert "no fuzz target 'corn'. Set TARGET to one of amqp, avro, control, cron," in main(["corn"])


def test_all_targets_run_even_after_one_has_failed_and_its_input_is_kept(monkeypatch, tmp_path):
    started = []

    def run(command, check):
        started.append(name := command[-1].split("'")[1])
        if name == "avro":
            (tmp_path / "build/fuzz/avro-current").write_bytes(b"bad")
        return subprocess.CompletedProcess(command, returncode=int(name == "avro"))

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(subprocess, "run", run)
    assert "have failed: avro." in main(["--seconds", "1"])
    assert started == list(TARGETS)
    assert [file.read_bytes() for file in tmp_path.glob("build/fuzz/avro-crash-*")] == [b"bad"]


def parse_with_a_fault(data):
    if data[:1] == b"F" and data[1:2] == b"U" and data[2:3] == b"Z" and data[3:4] == b"Z":
        raise LookupError


@pytest.mark.parametrize(("files", "is_found"), [({__file__}, True), ((), False)])
def test_coverage_leads_to_a_fault_that_chance_does_not_find(files, is_found):
    with Coverage(files) as coverage:
        fuzzer = Fuzzer(parse_with_a_fault, coverage, [b"F", b"U", b"Z"], Random(1))
        fuzzer.add(b"")
        try:
            for _ in range(10_000):
                fuzzer.try_one()
        except LookupError:
            assert is_found
        else:
            assert not is_found
