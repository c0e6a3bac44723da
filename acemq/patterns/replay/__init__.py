"""Replays dead-lettered messages to the queue that they came from (fixtures/wire/CONTRACT.md section 7)."""

from acemq.core.headers import replay_count as replay_count
from acemq.patterns.replay.definition import DEAD_LETTER_SUFFIXES as DEAD_LETTER_SUFFIXES
from acemq.patterns.replay.definition import MAX_BATCH_SIZE as MAX_BATCH_SIZE
from acemq.patterns.replay.definition import MAX_SEARCHED_MESSAGES as MAX_SEARCHED_MESSAGES
from acemq.patterns.replay.definition import Replay as Replay
from acemq.patterns.replay.definition import target_of as target_of
from acemq.patterns.replay.faults import MessageFault as MessageFault
from acemq.patterns.replay.result import ReplayResult as ReplayResult
from acemq.patterns.replay.result import ReplayStopReason as ReplayStopReason
from acemq.patterns.replay.result import name_counts as name_counts
from acemq.patterns.replay.result import name_targets as name_targets
from acemq.patterns.replay.run import MAX_HELD_MESSAGES as MAX_HELD_MESSAGES
from acemq.patterns.replay.run import MessageFilter as MessageFilter
from acemq.patterns.replay.sources import note_on_hidden_partitions as note_on_hidden_partitions
from acemq.patterns.replay.sources import sources_of_partitions as sources_of_partitions
