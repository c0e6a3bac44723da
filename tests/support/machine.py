"""Gives the tests the same settings on each machine, and in each shell."""

import atexit
import os
import re
import resource
import shutil
import signal
import tempfile
import time
from pathlib import Path

KEPT = re.compile(
    r"""
    # where programs and files are
    PATH | HOME | TMPDIR | XDG_\w+ | LD_\w+ | DYLD_\w+ | NIX_\w+ | TZDIR | JAVA_HOME | MAVEN_\w+ | DOCKER_\w+
    # what installers need to reach their registries
    | (?i: (https?|no)_proxy ) | SSL_CERT_(FILE|DIR) | (CURL|REQUESTS)_CA_BUNDLE | (PIP|UV|CONDA|MAMBA)_\w+
    # how the tests run
    | CI | PYTEST_\w+ | COVERAGE_\w+ | PYTHON(PATH|HOME|HASHSEED|PYCACHEPREFIX|ASYNCIODEBUG|_GIL)
    # the switches of the tests
    | CLI_MANY | ACEMQ_(\w+_BIN | CHAOS_\w+ | COST_ROWS | FULL_SCALE | HELD_SECONDS | KAFKA_VERSION | LOCKED_JOBS
        | MESSAGES | ORDER_STEPS | REQUIRE_SERVICES | SOAK_JOBS | TIME_FACTOR | VERSIONS_DIR | VERSION_SET
        | WRITE_GOLDEN)
    """,
    re.VERBOSE,
)
"""The variables that tests get from the shell. Any other could configure acemq, a driver or a framework: the tutorial
exports `ACEMQ_URL`, for example, and a test must not connect to that broker."""

ZONE = "IST-5:30"
"""Not UTC, so that a test notices if local time is taken for UTC. In this form, it needs no database of zones."""
IN_HOME = {
    "XDG_CONFIG_HOME": ".config",
    "XDG_CACHE_HOME": ".cache",
    "XDG_DATA_HOME": ".local/share",
    "DOCKER_CONFIG": ".docker",
}
"""Where installers and Docker find their settings."""
OPEN_FILES = 4_096
"""macOS begins with 256."""


def isolate() -> None:
    """Change this process, from which the tests' programs and servers inherit their settings."""
    for name in [each for each in os.environ if not KEPT.fullmatch(each)]:
        del os.environ[name]
    without_proxy = [os.environ.get("no_proxy") or os.environ.get("NO_PROXY"), "127.0.0.1", "localhost"]
    os.environ["no_proxy"] = os.environ["NO_PROXY"] = ",".join(filter(None, without_proxy))
    os.environ.update(LANG="C.UTF-8", TZ=ZONE)
    time.tzset()
    _leave_home()

    os.umask(0o022)  # Under root, the databases run as other users.
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    soft = OPEN_FILES if hard == resource.RLIM_INFINITY else min(OPEN_FILES, hard)
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))

    # A shell starts a background job with SIGINT ignored. The programs that tests interrupt would inherit that.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)


def _leave_home() -> None:
    """Drivers read files such as `~/.pgpass` and `~/.postgresql/root.crt`, so the tests get an empty home folder."""
    if home := os.environ.get("HOME"):
        for name, folder in IN_HOME.items():
            os.environ.setdefault(name, str(Path(home, folder)))
    os.environ["HOME"] = tempfile.mkdtemp(prefix="acemq-home-")
    atexit.register(shutil.rmtree, os.environ["HOME"], ignore_errors=True)
