"""Installs the oldest and the newest supported servers ahead of their tests."""

import sys

from tests.versions.install import CannotInstall, install_set
from tests.versions.sets import SETS

try:
    for each in SETS.values():
        install_set(each)
except CannotInstall as reason:
    sys.exit(str(reason))
