"""A set runs on the versions that it names. These tests run only with `--version-set`."""

import os
import platform
from importlib.metadata import version

from packaging.version import Version

from tests.versions.plugin import chosen_set
from tests.versions.sets import lower_bounds

LIBRARY = "library "


def pytest_generate_tests(metafunc):
    if (chosen := chosen_set(metafunc.config)) is None:
        return
    # Outside of CI, the installed servers may have any version.
    servers = [each for each in chosen.servers if each.variable or os.environ.get("CI")]
    programs = {each.name.lower(): each.version for each in (chosen.python, *servers)}
    bounds = lower_bounds() if chosen.has_lowest_dependencies else {}
    libraries = {f"{LIBRARY}{name}": bound for name, bound in bounds.items()}
    metafunc.parametrize(("name", "wanted"), list((programs | libraries).items()))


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
        case _:
            return platform.python_version()


def test_the_version_is_the_named_one(request, name, wanted):
    if name.startswith(LIBRARY):
        assert Version(version(name.removeprefix(LIBRARY))) == Version(wanted)
    else:
        assert running_version(name, request.getfixturevalue).startswith(f"{wanted}.")
