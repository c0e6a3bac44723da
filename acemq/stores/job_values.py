"""The values that a job store exchanges, for the author of one. Their code is in `acemq.jobs.values`."""

import sys

from acemq._util import released
from acemq.jobs.values import *  # noqa: F403
from acemq.jobs.values import __all__ as __all__
from acemq.jobs.values import schedules

released.add_submodules_of(__name__)
sys.modules[f"{__name__}.schedules"] = schedules  # it exports names of its own
