"""URLs of brokers that need no server. To use one as a fixture: `acemq_url = pytest.fixture(memory_url)`."""

from pathlib import Path


def memory_url(name: str) -> str:
    return f"memory://{name}"


def short_memory_url(name: str) -> str:
    return f"memory://{name[-24:].strip('-')}"


def sqlite_url(tmp_path: Path) -> str:
    return f"sqlite:///{tmp_path}/broker.db"
