"""The last release, which must run beside this build. `tests/stored/README.md` says how a release replaces it."""

from pathlib import Path
from zipfile import ZipFile

from tests.stored import LAST_RELEASE, RELEASES

THIS_VERSION = Path(__file__).parents[2]
ARCHIVE = Path(__file__).with_name(f"{RELEASES[LAST_RELEASE]}.zip")


def unpack(folder: Path) -> Path:
    """Put the package of the release into the folder. Python that starts there runs that release."""
    with ZipFile(ARCHIVE) as archive:
        archive.extractall(folder)
    return folder
