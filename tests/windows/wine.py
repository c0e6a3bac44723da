"""CPython for Windows under Wine, with this checkout of acemq and the libraries of its extras.

Wine 8.0 has faults of its own, which decide the versions. Python 3.12 crashes in `platform`, and wheels that are built
with Rust lack a DLL. Newer versions of typer need such a wheel, that of pydantic.
"""

import fcntl
import os
import select
import shutil
import signal
import subprocess
import time
from pathlib import Path

from tests.lacking import CannotBeHad
from tests.services import require_programs
from tests.versions.install import UV, CannotInstall, install_program
from tests.versions.sets import ROOT, Program

PYTHON = Program("Python-for-Windows", "3.11", ("python",))
EXTRAS = "sql,postgres,jobs,cli,deck,testing"
OTHER_LIBRARIES = ("typer==0.20.*", "Django", "django-tasks")
LIMIT_SECONDS = 180


class Windows:
    def __init__(self) -> None:
        require_programs(wine="wine")
        try:
            self._home = install_program(PYTHON, platform="win-64").parent
            self._uv = install_program(UV) / "uv"
        except CannotInstall as reason:
            raise CannotBeHad(str(reason)) from None
        self._libraries = self._home / "libraries"
        with (self._home / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self._install_libraries()
            # The first start makes Wine's own folders, which two starts at once would damage.
            self.python("-c", "", cwd=ROOT)

    def _install_libraries(self) -> None:
        stamp, wanted = self._libraries / "stamp", f"{EXTRAS} {OTHER_LIBRARIES} {(ROOT / 'pyproject.toml').read_text()}"
        if stamp.exists() and stamp.read_text() == wanted:
            return
        shutil.rmtree(self._libraries, ignore_errors=True)
        platform = ("--python-platform", "x86_64-pc-windows-msvc", "--python-version", PYTHON.version)
        libraries = (f".[{EXTRAS}]", *OTHER_LIBRARIES)
        command = [self._uv, "pip", "install", "--quiet", "--target", self._libraries, *platform, *libraries]
        subprocess.run(command, cwd=ROOT, check=True)
        shutil.rmtree(self._libraries / "acemq")  # The tests use that of the checkout.
        stamp.write_text(wanted)

    def python(self, *words: str | Path, cwd: Path, code: int = 0, **variables: str) -> str:
        """Run Python, which must end with this exit code, and return both of its outputs."""
        environment = {
            **os.environ,
            "WINEPREFIX": str(self._home / "wine"),
            "WINEDEBUG": "-all",
            "WINEDLLOVERRIDES": "mscoree=;mshtml=;winedbg.exe=",  # These would open windows.
            "WINEPATH": f"Z:{self._home}/Library/bin",
            "PYTHONPATH": f"Z:{ROOT};Z:{self._libraries}",
            "PYTHONPYCACHEPREFIX": f"Z:{self._home}/bytecode",
            "PYTHONUNBUFFERED": "1",
            **variables,
        }
        # Under Wine, Python cannot write its output to a file. Wine's services inherit a pipe, and keep it open.
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        command = ["wine", self._home / "python.exe", *words]
        with subprocess.Popen(command, cwd=cwd, env=environment, start_new_session=True, **pipes) as child:
            output = _read_until_ended(child).decode("cp1252", "replace").replace("\r\n", "\n")
        assert child.returncode == code, f"exit code {child.returncode}:\n{output}"
        return output

    def interrupt(self, *words: str | Path, after: str, cwd: Path, **variables: str) -> str:
        """Run Python, press Ctrl-C once it has printed the text `after`, and return its outputs."""
        output = self.python(Path(__file__).with_name("interrupt.py"), after, *words, cwd=cwd, **variables)
        assert after in output
        return output


def _read_until_ended(child: subprocess.Popen[bytes]) -> bytes:
    os.set_blocking(child.stdout.fileno(), False)
    output = b""
    deadline = time.monotonic() + LIMIT_SECONDS
    try:
        while child.poll() is None and time.monotonic() < deadline:
            select.select([child.stdout], [], [], 0.1)
            output += child.stdout.read() or b""
    finally:
        if child.poll() is None:
            os.killpg(child.pid, signal.SIGKILL)
    return output + (child.stdout.read() or b"")
