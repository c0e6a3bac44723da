"""A released path of `acemq.core.connection`."""

from acemq.core.connection import Connection, Runtime, opening, runtime_of

__all__ = ["Connection", "Runtime", "opening", "runtime_of"]
