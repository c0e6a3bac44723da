"""Reaches a database for an operator: no file is created by mistake, and no error of a driver escapes."""

from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

lazy from sqlalchemy.exc import DBAPIError

from acemq._util.urls import read_scheme, without_secrets
from acemq.core.known_transports import TRANSPORTS
from acemq.core.security import redact_user
from acemq.core.transport import TransportError
from acemq.core.transport_registry import is_database
from acemq.errors import ConfigurationError, ConnectionFailedError, StoreUnavailableError
from acemq.jobs.stores.registry import needing_sql
lazy from acemq._drivers.sql.errors import advice_for

_KNOWN_SCHEMES = "postgresql://, mariadb://, mysql:// or sqlite:///"


def check_database_url(url: str, *, may_be_new: bool = False) -> None:
    """Refuse the URL of something else, without quoting it. `may_be_new`: a SQLite file need not exist."""
    if not is_database(url):
        scheme = read_scheme(url)[0] if "://" in url else ""
        is_broker = any(scheme.partition("+")[0] in known.schemes for known in TRANSPORTS.values())
        found = f", and not {scheme}://…, which is a broker" if is_broker else ""
        raise ConfigurationError(f"--database must be the URL of a database{found}. Write {_KNOWN_SCHEMES}")
    with needing_sql("A store in a database"):
        from acemq._drivers.sql.address import parse

    file = parse(url, lenient=True)[0]
    if file.path and not may_be_new and not Path(file.path).is_file():  # opening it would create an empty database
        raise ConfigurationError(
            f"there is no file {file.url.database!r}; a SQLite database is sqlite:///path/to/it.db"
        )


@contextmanager
def reaching(endpoint: str, seconds: float) -> Generator[None]:
    """Raise `ConnectionFailedError` if the database does not answer within its time limit, or refuses the work."""
    try:
        yield
    except TimeoutError:
        raise ConnectionFailedError(f"{endpoint} did not answer within {seconds:g} s", hosts=(endpoint,)) from None
    except (DBAPIError, OSError, StoreUnavailableError, TransportError) as error:
        said = redact_user(without_secrets(str(error.orig if isinstance(error, DBAPIError) else error)))
        text = said if endpoint in said else f"{endpoint}: {said}{advice_for(error)}"
        raise ConnectionFailedError(text, hosts=(endpoint,), last=said) from error
