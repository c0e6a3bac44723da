"""The pytest plugin, for `-p` and `pytest_plugins` where acemq is not installed as a package."""

from _acemq_pytest import (
    pytest_addoption,
    pytest_collection_modifyitems,
    pytest_configure,
    pytest_runtest_makereport,
)

__all__ = [
    "pytest_addoption",
    "pytest_collection_modifyitems",
    "pytest_configure",
    "pytest_runtest_makereport",
]
