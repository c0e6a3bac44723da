"""TLS settings for psycopg."""

from __future__ import annotations

from acemq.security import Tls


def libpq_options(tls: Tls) -> dict[str, str]:
    """Return the TLS options for psycopg, which has its own OpenSSL and takes no context."""
    options = {
        "sslmode": "verify-full" if tls.is_verified else "require",
        "sslrootcert": tls.ca_file or ("system" if tls.is_verified else None),
        "sslcert": tls.cert_file,
        "sslkey": tls.key_file or tls.cert_file,
        "sslpassword": tls.key_password,
        "ssl_min_protocol_version": f"TLSv{tls.minimum}",
    }
    return {option: value for option, value in options.items() if value is not None}
