"""The ports to a store, and the stores in memory, SQL databases, Redis and S3.

Each port is a Protocol that an application can implement itself. A relay needs only the five methods of `OutboxStore`.
"""

from acemq.core.claims.idempotency import CLAIM_LEASE as CLAIM_LEASE
from acemq.core.claims.idempotency import PUT_BACK_AFTER as PUT_BACK_AFTER
from acemq.core.claims.idempotency import RETENTION as RETENTION
from acemq.core.claims.idempotency import Fingerprint as Fingerprint
from acemq.core.claims.idempotency import Idempotency as Idempotency
from acemq.core.claims.idempotency import IdempotencyClaim as IdempotencyClaim
from acemq.core.claims.idempotency import IdempotencyStore as IdempotencyStore
from acemq.core.claims.idempotency import body_fingerprint as body_fingerprint
from acemq.core.claims.keys import check_claim_key as check_claim_key
from acemq.core.claims.keys import claim_key as claim_key
from acemq.core.claims.keys import envelope_id as envelope_id
from acemq.core.claims.keys import hashed_key as hashed_key
from acemq.core.claims.keys import queue_and_id as queue_and_id
from acemq.core.claims.keys import queue_and_inherited_id as queue_and_inherited_id
from acemq.stores.offsets import OffsetStore as OffsetStore
from acemq.stores.offsets import SharedOffsetStore as SharedOffsetStore
from acemq.stores.offsets import check_offset as check_offset
from acemq.stores.outbox import ERROR_LIMIT as ERROR_LIMIT
from acemq.stores.outbox import ID_LIMIT as ID_LIMIT
from acemq.stores.outbox import MAX_ATTEMPTS as MAX_ATTEMPTS
from acemq.stores.outbox import RELAY_LEASE as RELAY_LEASE
from acemq.stores.outbox import OutboxBatch as OutboxBatch
from acemq.stores.outbox import OutboxKeeper as OutboxKeeper
from acemq.stores.outbox import OutboxRecord as OutboxRecord
from acemq.stores.outbox import OutboxStatus as OutboxStatus
from acemq.stores.outbox import OutboxStore as OutboxStore
from acemq.stores.outbox import OutboxWriter as OutboxWriter
from acemq.stores.outbox import check_id as check_id
from acemq.stores.outbox import check_target as check_target
