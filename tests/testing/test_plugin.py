"""What the pytest plugin costs a project that has acemq installed and no conformance suite."""

import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
ENTRY_POINTS = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["entry-points"]["pytest11"]

NO_SUITE = {
    "no module of acemq is imported": """
        def test_modules():
            import sys
            assert not [name for name in sys.modules if name.partition(".")[0] == "acemq"]
        """,
    "no marker is added": """
        def test_markers(pytestconfig):
            assert "slow" not in str(pytestconfig.getini("markers"))
        """,
}

SLOW_SUITE = """
from acemq.testing.conformance import SmallConformance
from acemq.transports.memory import transport

class TestMine(SmallConformance):
    slow = frozenset({"C-001"})

    def make(self, **options):
        return transport("memory://", **options)
"""


def run(folder, source, *options):
    (folder / "test_mine.py").write_text(source)
    plugins = [option for module in ENTRY_POINTS.values() for option in ("-p", module)]
    return subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "--strict-markers", "-p", "no:cacheprovider", *plugins, *options],
        cwd=folder,
        env={**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        timeout=50,
        check=False,
    )


@pytest.mark.parametrize("source", NO_SUITE.values(), ids=NO_SUITE)
def test_without_a_suite(source, tmp_path):
    done = run(tmp_path, "if True:" + source)
    assert done.returncode == 0, done.stdout


@pytest.mark.full
def test_slow_scenarios_of_a_suite_are_marked(tmp_path):
    done = run(tmp_path, SLOW_SUITE, "-m", "slow")
    assert "1 passed" in done.stdout
