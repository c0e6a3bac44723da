"""Installs servers from conda-forge."""

import fcntl
import os
import shutil
import stat
import subprocess
import tempfile
from pathlib import Path

from tests.versions.sets import SET_VARIABLE, Program, VersionSet


class CannotInstall(Exception):
    """The text says why, and what to do."""


def install_set(versions: VersionSet) -> dict[str, str]:
    """Return the variables that make the tests use the servers of the set."""
    os.umask(0o022)  # The databases may run as other users.
    folders = {each.variable: str(install_program(each)) for each in versions.servers if each.packages}
    numbers = {each.variable: each.version for each in versions.servers if not each.packages}
    return folders | numbers | {SET_VARIABLE: versions.name}


def install_program(program: Program) -> Path:
    """Return the `bin` folder of a program. Clones share it, and only the first one installs it."""
    folder = programs_folder()
    prefix = folder / f"{program.name}-{program.version}".lower()
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "complete").exists():
            micromamba = shutil.which("micromamba")
            if micromamba is None:
                raise CannotInstall(
                    f"micromamba is not on the PATH, and is needed to install {program.name}. Install it as "
                    "https://mamba.readthedocs.io describes. `make test` runs without it."
                )
            print(f"Installing {program.name} in {prefix}", flush=True)
            shutil.rmtree(prefix, ignore_errors=True)
            packages = [f"{package}={program.version}" for package in program.packages]
            where = ["--root-prefix", folder / "micromamba", "--prefix", prefix]
            channel = ["--override-channels", "-c", "conda-forge"]
            command = [micromamba, "create", "--yes", "--quiet", *where, *channel, *packages]
            if subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode != 0:
                raise CannotInstall(f"This command failed: {' '.join(map(str, command))}")
            (prefix / "complete").touch()
    return prefix / "bin"


def programs_folder() -> Path:
    """Not in the clone: under root, the databases run as other users, who may have no access to it."""
    default = Path(tempfile.gettempdir()) / f"acemq-versions-{os.geteuid()}"
    folder = Path(os.environ.get("ACEMQ_VERSIONS_DIR") or default).absolute()
    folder.mkdir(mode=0o755, parents=True, exist_ok=True)
    advice = "Name another folder in ACEMQ_VERSIONS_DIR."
    if folder.lstat().st_uid != os.geteuid() or folder.stat().st_mode & stat.S_IWOTH:
        raise CannotInstall(f"Another user could replace the programs in {folder}. {advice}")
    folder = folder.resolve()
    if os.geteuid() == 0 and not all(each.stat().st_mode & stat.S_IXOTH for each in (folder, *folder.parents)):
        raise CannotInstall(f"The users mysql and postgres have no access to {folder}. {advice}")
    return folder
