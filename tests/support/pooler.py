"""A private PgBouncer, whose transaction mode gives each transaction another server connection."""

import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from tests.services import CannotBeHad, free_ports


def is_listening(pooled: str) -> bool:
    address = urlsplit(f"//{pooled}")
    with socket.socket() as probe:
        return probe.connect_ex((address.hostname, address.port)) == 0


def pooler_of(postgres_url: str) -> Iterator[str]:
    program = shutil.which("pgbouncer") or "/usr/sbin/pgbouncer"
    if not Path(program).exists():
        raise CannotBeHad("no pgbouncer on this machine", packages=["pgbouncer"])
    server, (port,) = urlsplit(postgres_url), free_ports(1)
    settings = f"""[databases]
* = host={server.hostname} port={server.port} user={server.username}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 4
"""
    run_as: dict[str, Any] = {"user": "postgres", "extra_groups": []} if os.geteuid() == 0 else {}
    with tempfile.TemporaryDirectory(prefix="acemq-") as folder:
        Path(folder).chmod(0o755)
        (Path(folder) / "pgbouncer.ini").write_text(settings)
        with subprocess.Popen(
            [program, "-q", f"{folder}/pgbouncer.ini"], stderr=subprocess.DEVNULL, **run_as
        ) as pooler:
            try:
                pooled = f"127.0.0.1:{port}{server.path}"
                while not is_listening(pooled):
                    assert pooler.poll() is None, "PgBouncer has ended"
                    time.sleep(0.01)
                yield pooled
            finally:
                pooler.terminate()
