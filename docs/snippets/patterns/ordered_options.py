from ordered_ledger import ledger

from acemq import PartitionFailure

# [failure]
ledger.on_failure(PartitionFailure.STOP, attempts=5, delay=10)

# [sharing]
ledger.sharing()
