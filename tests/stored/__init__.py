"""The frozen data of each release. `README.md` says what it holds, and how a release adds its own."""

from pathlib import Path

RELEASES = {
    "first": "fcf3eb7",
    "0.1": "f29e087",
    "0.2": "d8ddb2f",
    "0.3": "97a44fb",
    "0.4": "80a10149",
    "0.5": "74db69c8",
    "0.6": "5d4755be",
    "0.7": "cc069c1c",
    "0.8": "13e838f9",
    "0.9": "c9fdd1d7",
}
"""The commit of each release, oldest first."""
*_, LAST_RELEASE = RELEASES
DATA = Path(__file__).with_name("data")


def since(release: str) -> list[str]:
    """Return this release and all later ones."""
    names = list(RELEASES)
    return names[names.index(release) :]
