"""Which tests each set runs, and what `make test-versions` says when it cannot install."""

import os
import subprocess
import sys
import tempfile

import pytest

from tests.versions.sets import NEWEST, OLDEST, ROOT, SETS


@pytest.mark.parametrize("beginning", sorted({name for each in SETS.values() for name in (*each.in_ci, *each.further)}))
def test_a_set_names_only_tests_that_exist(beginning):
    path, _, name = beginning.partition("::")

    assert (ROOT / path).exists()
    assert not name or f" {name.removesuffix('::')}(" in (ROOT / path).read_text()


@pytest.mark.parametrize(
    ("test", "in_ci", "in_all"),
    [
        ("tests/engine/consuming/test_retry.py::test[rabbitmq]", [], []),
        ("tests/transports/rabbitmq/test_conformance.py::TestQuorum::test", [NEWEST], [NEWEST, OLDEST]),
        ("tests/transports/redis/test_conformance.py::TestRedisCluster::test", [], [NEWEST, OLDEST]),
    ],
)
def test_a_set_has_the_tests_that_it_names(test, in_ci, in_all):
    assert [each for each in SETS.values() if each.has(test, only_ci=True)] == in_ci
    assert [each for each in SETS.values() if each.has(test, only_ci=False)] == in_all


@pytest.mark.parametrize(("mode", "text"), [(0o755, "micromamba is not on the PATH"), (0o777, "Another user could")])
def test_it_says_in_one_line_why_it_cannot_install(mode, text):
    with tempfile.TemporaryDirectory() as folder:  # other users have no access to `tmp_path`
        os.chmod(folder, mode)
        done = subprocess.run(
            [sys.executable, "-m", "tests.versions"],
            cwd=ROOT,
            env=os.environ | {"PATH": folder, "ACEMQ_VERSIONS_DIR": folder},
            capture_output=True,
            text=True,
            check=False,
        )

    assert done.returncode == 1
    (line,) = done.stderr.splitlines()
    assert line.startswith(text)
