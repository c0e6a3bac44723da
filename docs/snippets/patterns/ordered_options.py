from ordered_ledger import ledger

from acemq import PartitionFailure

# [failure]
ledger = ledger.on_failure(PartitionFailure.STOP)

# [sharing]
ledger = ledger.sharing()
