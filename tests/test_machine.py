"""A run takes nothing from the machine, and says what the machine lacks."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

from tests.support.machine import KEPT
from tests.support.waiting import LIMIT_SECONDS

ROOT = Path(__file__).parents[1]
SHOW = """
import json, os, time
from tests.support import machine

machine.isolate()
print(json.dumps([dict(os.environ), time.timezone]))
"""
TESTS = """
import pytest
from tests.support.lacking import CannotBeHad

@pytest.fixture(scope="module")
def kafka():
    raise CannotBeHad("no java and no mvn", packages=["java", "maven"])

@pytest.mark.parametrize("case", range(2))
def test_on_kafka(kafka, case): ...

def test_with_java():
    raise CannotBeHad("no java", packages=["java"])

def test_on_memory():
    pytest.skip("memory has no TLS")
"""


def python(*words, cwd=ROOT, **variables):
    environment = os.environ | variables
    options = {"capture_output": True, "text": True, "timeout": LIMIT_SECONDS}
    return subprocess.run([sys.executable, *words], cwd=cwd, env=environment, check=False, **options).stdout


def test_the_settings_of_the_shell_reach_no_test():
    of_shell = {"ACEMQ_URL": "amqp://", "PGPASSWORD": "p", "AWS_PROFILE": "p", "OTEL_SDK_DISABLED": "true"}

    variables, seconds_west = json.loads(python("-c", SHOW, TZ="Europe/Berlin", ACEMQ_REDIS_BIN="/bin", **of_shell))

    assert variables.keys().isdisjoint(of_shell)
    assert variables["HOME"] != os.environ["HOME"]
    assert (variables["ACEMQ_REDIS_BIN"], seconds_west) == ("/bin", -19_800)


def test_each_switch_that_a_test_reads_is_kept():
    of_acemq = {name for path in ROOT.glob("acemq/**/*.py") for name in re.findall(r"ACEMQ_\w+", path.read_text())}
    reads = re.compile(r'environ\.get\("(ACEMQ_\w+)')
    of_tests = {name for path in ROOT.glob("tests/**/*.py") for name in reads.findall(path.read_text())}

    assert "ACEMQ_FULL_SCALE" in of_tests
    assert [name for name in of_tests - of_acemq if not KEPT.fullmatch(name)] == []


def run_tests(folder, required):
    (folder / "test_servers.py").write_text(TESTS)
    variables = {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "ACEMQ_REQUIRE_SERVICES": required}
    return python("-m", "pytest", "-q", "-p", "tests.support.skips", cwd=folder, **variables).splitlines()


def test_a_run_ends_with_what_an_installation_would_add(tmp_path):
    *_, heading, first, second, command, result = run_tests(tmp_path, required="")

    assert "an installation would add" in heading
    assert (first.split(), second.split()) == (["2", "java", "maven"], ["1", "java"])
    assert command == "On Debian: sudo apt-get install java maven"
    assert result.startswith("4 skipped")


def test_where_services_are_required_a_lack_fails_its_tests(tmp_path):
    assert run_tests(tmp_path, required="1")[-1].startswith("1 failed, 1 skipped, 2 errors")
