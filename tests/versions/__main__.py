"""Installs the newest and the oldest supported servers, and runs the tests of each set. Other options go to pytest."""

import os
import subprocess
import sys
from argparse import ArgumentParser

from tests.versions.install import CannotInstall, install_program
from tests.versions.sets import ROOT, SETS, VersionSet


def install(versions: VersionSet) -> dict[str, str]:
    """Return the variables that name the servers of the set."""
    folders = {server.variable: str(install_program(server)) for server in versions.servers if server.packages}
    numbers = {each.variable: each.version for each in versions.servers if not each.packages}
    return folders | numbers


def run(versions: VersionSet, options: list[str], *, only_ci: bool) -> bool:
    """Whether the tests of the set pass. A server that is missing fails its tests."""
    variables = install(versions)
    print(f"Testing the {versions.name} servers", flush=True)
    # As `testpaths`, so that a path among the options replaces them.
    paths = " ".join(versions.paths(only_ci=only_ci))
    selection = ["--version-set", versions.name, *(["--ci"] if only_ci else []), "--override-ini", f"testpaths={paths}"]
    environment = os.environ | variables | {"ACEMQ_REQUIRE_SERVICES": "1"}
    command = [sys.executable, "-m", "pytest", *selection, *options]
    return subprocess.run(command, cwd=ROOT, env=environment, check=False).returncode == 0


def main() -> int | str:
    parser = ArgumentParser("python -m tests.versions", description=__doc__, allow_abbrev=False)
    parser.add_argument("--set", choices=SETS, help="run only this set")
    parser.add_argument("--ci", action="store_true", help="run only the tests that CI runs on each set")
    parser.add_argument("--install", action="store_true", help="only install the sets")
    chosen, options = parser.parse_known_args()
    sets = [SETS[chosen.set]] if chosen.set else SETS.values()
    os.umask(0o022)  # the databases may run as other users
    try:
        if chosen.install:
            for each in sets:
                install(each)
            return 0
        failed = [each.name for each in sets if not run(each, options, only_ci=chosen.ci)]
    except CannotInstall as reason:
        return str(reason)
    except KeyboardInterrupt:
        return 130
    return f"Tests failed on the {' and the '.join(failed)} servers." if failed else 0


if __name__ == "__main__":
    sys.exit(main())
