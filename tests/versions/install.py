"""Installs the programs of a set from conda-forge, and its libraries into a virtual environment."""

import fcntl
import os
import shutil
import stat
import subprocess
import tempfile
from pathlib import Path

from tests.versions.sets import ROOT, STATE, Program, VersionSet

UV = Program("uv", "0", ("uv",))
"""pip cannot choose the lowest versions."""


class CannotInstall(Exception):
    """The text says why, and what to do."""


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
            _run(
                micromamba, "create", "--yes", "--quiet", *where, "--override-channels", "-c", "conda-forge", *packages
            )
            (prefix / "complete").touch()
    return prefix / "bin"


def install_libraries(versions: VersionSet) -> Path:
    """Return the Python of the set's virtual environment. It is made again when `pyproject.toml` has changed."""
    python, uv = install_program(versions.python) / "python", install_program(UV) / "uv"
    environment = STATE / versions.name
    stamp, wanted = environment / "stamp", f"{python}\n{(ROOT / 'pyproject.toml').read_text()}"
    if not stamp.exists() or stamp.read_text() != wanted:
        print(f"Installing the {versions.name} libraries in {environment}", flush=True)
        shutil.rmtree(environment, ignore_errors=True)
        resolution = "lowest-direct" if versions.has_lowest_dependencies else "highest"
        _run(uv, "venv", "--quiet", "--python", python, environment)
        wanted_libraries = ("--editable", ".", "--requirements", "pyproject.toml", "--extra", "dev-tests")
        options = ("--quiet", "--compile-bytecode", "--python", environment, "--resolution", resolution)
        _run(uv, "pip", "install", *options, *wanted_libraries)
        stamp.write_text(wanted)
    return environment / "bin" / "python"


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


def _run(*command: str | Path) -> None:
    if subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, check=False).returncode != 0:
        raise CannotInstall(f"This command failed, for the reason above: {' '.join(map(str, command))}")
