"""Which tests each set runs, and what `make test-versions` says when it cannot install."""

import os
import subprocess
import sys
import tempfile

import pytest

from tests.versions.sets import NEWEST, OLDEST, PREVIOUS, ROOT, SETS, lower_bounds

LISTS = [tests for each in SETS.values() for tests in (each.in_ci, each.further)]


@pytest.mark.parametrize("beginning", sorted({name for each in LISTS for name in (*each.named, *each.quick)}))
def test_a_set_names_only_tests_that_exist(beginning):
    path, _, name = beginning.partition("::")

    assert (ROOT / path).exists()
    assert not name or f" {name.removesuffix('::')}(" in (ROOT / path).read_text()


@pytest.mark.parametrize(
    ("test", "is_quick", "in_ci", "in_all"),
    [
        ("tests/engine/consuming/test_retry.py::test[memory]", True, [NEWEST], [NEWEST, PREVIOUS]),
        ("tests/engine/consuming/test_retry.py::test[rabbitmq]", False, [], []),
        ("tests/transports/rabbitmq/test_conformance.py::TestQuorum::test", False, [NEWEST], [NEWEST, OLDEST]),
        ("tests/transports/redis/test_conformance.py::TestRedisCluster::test", False, [], [NEWEST, OLDEST]),
        ("tests/examples/test_django_shop.py::test", False, [], [NEWEST]),
    ],
)
def test_a_set_has_its_named_tests_and_the_quick_ones_of_its_folders(test, is_quick, in_ci, in_all):
    assert [each for each in SETS.values() if each.has(test, is_quick=is_quick, only_ci=True)] == in_ci
    assert [each for each in SETS.values() if each.has(test, is_quick=is_quick, only_ci=False)] == in_all


def test_bounds_are_read_from_the_dependencies_and_the_extras():
    assert lower_bounds().keys() >= {"msgspec", "SQLAlchemy", "uvloop", "aio-pika"}
    assert "hypothesis" not in lower_bounds()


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
