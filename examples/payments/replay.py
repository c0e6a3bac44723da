import os

import acemq.blocking

with acemq.blocking.connect(os.environ.get("ACEMQ_URL", "sqlite:///broker.db")) as mq:
    print(mq.replay("ledger.dlq").run())
