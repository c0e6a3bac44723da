"""The port to a job store, for the author of one. Its code is in `acemq.jobs.stores`."""

from acemq._util import released
from acemq.jobs.stores import *  # noqa: F403
from acemq.jobs.stores import __all__ as __all__

released.add_submodules_of(__name__)
