"""The port to a job store, and the values that a store exchanges, for the author of one.

Their code is in `acemq.jobs.stores` and `acemq.jobs.values`.
"""

from acemq.jobs.stores import *  # noqa: F403
from acemq.jobs.values import *  # noqa: F403
