"""A fixture for commands that must find no URL in the environment, and no file in their folder."""

import sys

import pytest


@pytest.fixture(autouse=True)
def no_settings(run, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    for variable in ("ACEMQ_URL", "ACEMQ_JOBS_URL", "ACEMQ_DATABASE_URL"):
        monkeypatch.delenv(variable, raising=False)
