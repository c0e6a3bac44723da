"""A released path of `acemq.core.topology`."""

from acemq.core.topology import *  # noqa: F403
from acemq.core.topology import __all__ as __all__
