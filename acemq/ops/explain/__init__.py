"""The history of a job or message, as far as the sources know it."""

from acemq.ops.explain.history import Explanation as Explanation
from acemq.ops.explain.search import explain as explain
