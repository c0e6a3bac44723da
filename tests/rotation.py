"""Chooses the tests that CI adds for a commit: one set of versions, and one part of the costly tests.

This module needs only the standard library: it is read before anything is installed.
"""

from __future__ import annotations

import os
import subprocess
from dataclasses import dataclass
from zlib import crc32

from tests.versions.sets import ROOT, SETS, VersionSet

PARTS = 40


@dataclass(frozen=True)
class Rotation:
    number: int

    @staticmethod
    def current() -> Rotation:
        """Return the rotation that `ACEMQ_ROTATION` names, or that of the commit."""
        if named := os.environ.get("ACEMQ_ROTATION"):
            return Rotation(int(named))
        head = subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, capture_output=True, check=False)
        return Rotation(crc32(head.stdout) % (PARTS * len(SETS)))

    @property
    def versions(self) -> VersionSet:
        return list(SETS.values())[self.number // PARTS % len(SETS)]

    def has(self, function: str) -> bool:
        """Whether a test function is in its part."""
        return crc32(function.encode()) % PARTS == self.number % PARTS

    def __str__(self) -> str:
        return f"ACEMQ_ROTATION={self.number}: part {self.number % PARTS} of {PARTS}, the {self.versions.name} versions"
