"""The port to a job store, for the author of one. Its code is in `acemq.jobs.stores`."""

import sys

from acemq.jobs.stores import *  # noqa: F403
from acemq.jobs.stores import __all__ as __all__

sys.modules[f"{__name__}.port"] = sys.modules[__name__]  # older pickles refer to it
