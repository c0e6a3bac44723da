"""The note in a commit on Kafka, which any program of the group may have written. An input is such a note.

Reading raises nothing. When the progress is committed again, its note fits, and calls no unfinished record finished.
"""

from contextlib import nullcontext

from acemq.transports.kafka.admin import Commit
from acemq.transports.kafka.feed import MAX_NOTE_BYTES, FeedProgress

TOPIC_ID = "KbLGxlSF"
SEEDS = [
    b"acemq1 KbLGxlSF [1,60,0,1,3,9,2,1]",
    b"acemq1 KbLGxlSF [0,0]\0",
    b"acemq1 another [0,0]",
    b"a note of theirs",
]
WORDS = [",1,1,1", ",1,1,2" * 10, ",0", ",-1", str(2**63), "9" * 64]


def checker():
    return nullcontext(check)


def check(data):
    progress = FeedProgress.from_commit(Commit(40, data.decode(errors="replace")), TOPIC_ID)
    assert progress.first == 40  # No note moves the committed offset.
    commit = progress.to_commit(TOPIC_ID, "cluster")
    assert len(commit.note) <= MAX_NOTE_BYTES
    again = FeedProgress.from_commit(commit, TOPIC_ID)
    assert again.end <= progress.end
    assert again.open == {offset: count for offset, count in progress.open.items() if offset < again.end}
