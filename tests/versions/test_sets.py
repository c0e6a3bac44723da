"""Which tests each set runs, and what `make test-versions` says when it cannot install."""

import os
import subprocess
import sys
import tempfile

import pytest

from tests.versions.sets import NEWEST, OLDEST, QUICK, ROOT, VERSION_CHECKS, is_covered, lower_bounds


@pytest.mark.parametrize("beginning", sorted({*QUICK, *NEWEST.tests, *OLDEST.tests}))
def test_a_set_names_only_tests_that_exist(beginning):
    path, _, name = beginning.partition("::")

    assert (ROOT / path).exists()
    assert not name or f"class {name}(" in (ROOT / path).read_text()


@pytest.mark.parametrize(
    ("test", "needs_server", "passed_in", "is_left_out"),
    [
        ("tests/core/consuming/test_retry.py::test[rabbitmq]", True, "newest", True),
        ("tests/core/consuming/test_retry.py::test[rabbitmq]", True, "", False),
        ("tests/stores/test_once.py::test[mariadb]", True, "newest", False),
        ("tests/jobs/stores/sql/test_conformance.py::TestPostgresql::test", True, "newest", False),
        ("tests/transports/rabbitmq/test_conformance.py::TestQuorum::test", True, "newest", False),
        ("tests/transports/rabbitmq/test_conformance.py::TestQuorum::test", True, "newest oldest", True),
        ("tests/transports/memory/test_conformance.py::test", False, "newest", True),
        (f"{VERSION_CHECKS}::test[python-3.11]", False, "oldest", False),
    ],
)
def test_ci_leaves_out_only_what_has_passed(test, needs_server, passed_in, is_left_out):
    passed = {name: {test} if name in passed_in else set() for name in ("newest", "oldest")}

    assert is_covered(test, needs_server=needs_server, **passed) is is_left_out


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
