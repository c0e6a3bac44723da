"""What has happened to an id, as far as rows prove it: a tree of the work that it has caused, and the single events.

`search.py` asks the sources. `outbox.py`, `broker.py` and `held.py` give rows of messages, `claims.py` the records of
`once`, and `jobs.py` the jobs. `sent_messages.py` finds the queues that each message reaches, `outcomes.py` decides how
it has ended in each, and `tree.py` joins the parts.
"""

from acemq.ops.explain.history import Explanation as Explanation
from acemq.ops.explain.parts import TreePart as TreePart
from acemq.ops.explain.search import explain as explain
