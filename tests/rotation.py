"""Chooses the tests that CI adds for a commit: one set of versions, and one part of the costly tests.

This module needs only the standard library: it is read before anything is installed.
"""

from __future__ import annotations

import os
import subprocess
from dataclasses import dataclass
from zlib import crc32

from tests.versions.sets import ROOT, SETS, VersionSet

PARTS = 80
PARTS_OF_FURTHER_CASES = 5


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

    def has_further_case(self, test: str) -> bool:
        return (crc32(test.encode()) + self.number) % PARTS_OF_FURTHER_CASES == 0

    def has_in_set(self, test: str, markers: set[str]) -> bool:
        """Whether it runs a test on its set of versions. Each scenario for SQL runs on one of two databases."""
        if not self.versions.has(test, markers):
            return False
        file, _, name = test.partition("::")
        if not file.endswith("sql/test_conformance.py"):
            return True
        databases = [each for each in self.versions.tests if each.startswith(file)]
        scenario = name.rpartition("::")[2]
        return test.startswith(databases[(crc32(scenario.encode()) + self.number) % len(databases)])

    def __str__(self) -> str:
        return f"ACEMQ_ROTATION={self.number}: part {self.number % PARTS} of {PARTS}, the {self.versions.name} versions"
