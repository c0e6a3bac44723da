"""The tests run on the servers that the manual names: those of the chosen set, or without one, those of Debian."""

import os

import pytest

from tests.versions.sets import INSTALLED_SERVERS, SET_VARIABLE, SETS

pytestmark = pytest.mark.ci


def pytest_generate_tests(metafunc):
    if chosen := SETS.get(os.environ.get(SET_VARIABLE)):
        servers = chosen.servers
    else:
        # Outside of CI, the installed servers may have any version.
        servers = INSTALLED_SERVERS if os.environ.get("CI") else ()
    metafunc.parametrize(("name", "wanted"), [(each.name.lower(), each.version) for each in servers])


def running_version(name, fixture):
    """Ask the server that the other tests get, so that one which stands in for it is noticed."""
    match name:
        case "rabbitmq":
            return fixture("rabbitmq").ctl("eval", "rabbit_misc:version().").strip('"\n')
        case "postgresql":
            return fixture("postgresql").execute("SHOW server_version")
        case "mariadb" | "mysql":
            return fixture("mariadb").execute("SELECT VERSION()")
        case "redis" | "valkey":
            return fixture("redis_server").info("server")[f"{name}_version"]
        case "kafka":
            return fixture("kafka").version


def test_the_version_is_the_named_one(request, name, wanted):
    assert running_version(name, request.getfixturevalue).startswith(f"{wanted}.")
