"""Installs the newest and the oldest supported versions, and runs the tests of each set. Other options go to pytest."""

from __future__ import annotations

import os
import subprocess
import sys
from argparse import ArgumentParser

from tests.versions.install import CannotInstall, install_libraries, install_program
from tests.versions.sets import NEWEST, OLDEST, ROOT, SETS, VersionSet


def run(versions: VersionSet, options: list[str]) -> bool:
    """Whether the tests of the set pass. A server that is missing fails its tests."""
    folders = {server.variable: str(install_program(server)) for server in versions.servers if server.packages}
    python = install_libraries(versions)
    print(f"Testing the {versions.name} versions", flush=True)
    # As `testpaths`, so that a path among the options replaces them.
    selection = ["--version-set", versions.name, "--override-ini", f"testpaths={' '.join(versions.paths)}"]
    environment = os.environ | folders | {"ACEMQ_REQUIRE_SERVICES": "1"}
    command = [python, "-m", "pytest", *selection, *options]
    return subprocess.run(command, cwd=ROOT, env=environment, check=False).returncode == 0


def main() -> int | str:
    parser = ArgumentParser("python -m tests.versions", description=__doc__, allow_abbrev=False)
    parser.add_argument("--set", choices=(OLDEST.name, NEWEST.name), help="run only this set")
    chosen, options = parser.parse_known_args()
    os.umask(0o022)  # the databases may run as other users
    try:
        failed = [
            each.name for each in ([SETS[chosen.set]] if chosen.set else [OLDEST, NEWEST]) if not run(each, options)
        ]
    except CannotInstall as reason:
        return str(reason)
    except KeyboardInterrupt:
        return 130
    return f"Tests failed on the {' and the '.join(failed)} versions." if failed else 0


if __name__ == "__main__":
    sys.exit(main())
