"""The port to a job store, for the author of one. Its code is in `acemq.jobs.stores`."""

from acemq.jobs.stores import *  # noqa: F403
from acemq.jobs.stores import __all__ as __all__
