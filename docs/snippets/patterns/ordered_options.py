from ordered_ledger import ledger

from acemq import PartitionFailure

# [failure]
ledger.on_failure(PartitionFailure.STOP, attempts=5, delay=10)

# [sharing]
ledger.sharing(at_most=4)  # 8 partitions, 2 processes
