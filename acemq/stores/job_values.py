"""The values that a job store exchanges, for the author of one. Their code is in `acemq.jobs.values`."""

from acemq._util import released
from acemq.jobs.values import *  # noqa: F403
from acemq.jobs.values import __all__ as __all__

released.add_job_value_modules()
