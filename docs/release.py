"""Builds the wheel and the source archive of the last commit into `dist/`, and checks them.

A package index shows the README without the files beside it. So the copy in the archives links to the repository.
"""

import re
import subprocess
import sys
from argparse import ArgumentParser
from pathlib import Path
from tempfile import TemporaryDirectory

ROOT = Path(__file__).parent.parent
RELATIVE_LINK = re.compile(r"(!?)(\[[^]]*\])\((?!\w+:)([^)\s]+)\)")
REPOSITORY = re.compile(r"(https://[\w.-]+(?:/[\w.-]+?){2,})(?:\.git)?/?")


def with_absolute_links(readme: str, repository: str, commit: str) -> str:
    """Pages open in the repository's viewer, and pictures as they are. GitHub and GitLab both have these paths."""
    return RELATIVE_LINK.sub(
        lambda link: f"{link[1]}{link[2]}({repository}/{'raw' if link[1] else 'blob'}/{commit}/{link[3]})", readme
    )


def main() -> None:
    parser = ArgumentParser("python -m docs.release", description=__doc__)
    parser.add_argument("repository", help="its public address, such as https://github.com/OWNER/acemq")
    given = parser.parse_args().repository
    address = REPOSITORY.fullmatch(given)
    if address is None:
        parser.error(f"{given!r} is not the address of a repository. Run make dist REPOSITORY=https://HOST/OWNER/acemq")
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True).strip()
    with TemporaryDirectory() as folder:
        subprocess.run(["git", "clone", "--quiet", ROOT, folder], check=True)
        readme = Path(folder, "README.md")
        readme.write_text(with_absolute_links(readme.read_text("utf-8"), address[1], commit), "utf-8")
        subprocess.run([sys.executable, "-m", "build", "--outdir", ROOT / "dist", folder], check=True)
    subprocess.run([sys.executable, "-m", "twine", "check", "--strict", *ROOT.glob("dist/acemq-*")], check=True)


if __name__ == "__main__":
    main()
