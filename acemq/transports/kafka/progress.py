"""The progress of a queue in one partition, and its form in a commit.

A commit has the lowest unfinished offset, which other programs understand. Its metadata, the *note*, says what is
finished behind that, and how often each unfinished record was delivered:

    offset 40, note "acemq1 KbLGxlSF [1,60,0,1,3,9,2,1,0,0,77]"

The version is followed by the beginning of the topic's id. Here a process has the partition (1). All is finished before
offset 40 + 60, except for two runs. Each run is a gap, a length and a count: offset 40 has had three deliveries, and
the offsets 50 and 51 have had one. The last run is empty, and has a hash of the cluster's id in place of its count.
"""

from zlib import crc32

import msgspec

from .admin import Commit

MAX_NOTE_BYTES = 4_000
"""A little less than the default of the broker's `offset.metadata.max.bytes`."""
_VERSION = "acemq1 "
_ID_LENGTH = 8
_MAX_OPEN = 1_000_000
_MAX_NUMBER = 10**15
_decode = msgspec.json.Decoder(list[int]).decode


class FeedProgress(msgspec.Struct):
    end: int
    """All records before this offset are finished, except for the open ones."""
    open: dict[int, int] = {}
    """The number of deliveries by offset."""
    is_owned: bool = False
    """A process has the partition, and has not released it in order."""

    @property
    def first(self) -> int:
        return min(self.open, default=self.end)

    def skip_to(self, offset: int) -> None:
        self.end = max(self.end, offset)
        self.open = {each: count for each, count in self.open.items() if each >= offset}

    def to_commit(self, topic_id: str, cluster_id: str) -> Commit:
        """A note that would be too long ends early. A successor then repeats what is finished behind its end."""
        first = behind = self.first
        end = self.end
        runs = ""
        for start, length, count in self._runs():
            if len(runs) > MAX_NOTE_BYTES - 120:
                end = start
                break
            runs += f",{start - behind},{length},{count}"
            behind = start + length
        return Commit(first, f"{_beginning(topic_id)}[{self.is_owned:d},{end - first}{runs}{_ending(cluster_id)}")

    @staticmethod
    def from_commit(commit: Commit, topic_id: str) -> FeedProgress:
        """The note of another program, version or topic is ignored, so that only the offset counts."""
        if not commit.note.startswith(_beginning(topic_id)):
            return FeedProgress(commit.offset)
        text = commit.note.removeprefix(_beginning(topic_id)).rstrip("\0")
        try:
            is_owned, span, *numbers = _decode(text)
            runs = list(zip(numbers[::3], numbers[1::3], numbers[2::3], strict=True))
        except ValueError, msgspec.DecodeError:
            return FeedProgress(commit.offset)
        if not all(0 <= each < _MAX_NUMBER for each in (span, *numbers)) or sum(numbers[1::3]) > _MAX_OPEN:
            return FeedProgress(commit.offset)
        progress = FeedProgress(commit.offset + span, {}, bool(is_owned))
        behind = commit.offset
        for gap, length, count in runs:
            progress.open |= dict.fromkeys(range(behind + gap, behind + gap + length), count)
            behind += gap + length
        is_consistent = progress.first == commit.offset and behind <= progress.end
        return progress if is_consistent else FeedProgress(commit.offset)

    def _runs(self) -> list[list[int]]:
        runs: list[list[int]] = []
        for offset, count in sorted(self.open.items()):
            if runs and runs[-1][0] + runs[-1][1] == offset and runs[-1][2] == count:
                runs[-1][1] += 1
            else:
                runs.append([offset, 1, count])
        return runs


def is_for_other_topic(commit: Commit, topic_id: str) -> bool:
    """Whether acemq has made the commit for another topic of this name: a deleted one, or the source of a mirror."""
    return commit.note.startswith(_VERSION) and not commit.note.startswith(_beginning(topic_id))


def is_for_deleted_topic(commit: Commit, topic_id: str, cluster_id: str) -> bool:
    """Whether the topic was made anew, and a process has committed its old offset before it knew that."""
    return is_for_other_topic(commit, topic_id) and commit.note.rstrip("\0").endswith(_ending(cluster_id))


def _beginning(topic_id: str) -> str:
    return f"{_VERSION}{topic_id[:_ID_LENGTH]} "


def _ending(cluster_id: str) -> str:
    return f",0,0,{crc32(cluster_id.encode())}]"
