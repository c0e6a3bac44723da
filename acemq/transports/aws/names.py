"""Names at AWS for queues, exchanges and message groups. They are stored there, so the rules never change."""

import re
from hashlib import sha256

from acemq.core.transport import Kind

from .limits import GROUP_ID, MAX_QUEUE_NAME_LENGTH, MAX_TOPIC_NAME_LENGTH

FIFO_SUFFIX = ".fifo"
_ILLEGAL = re.compile(r"[^A-Za-z0-9_-]")
_TOPIC_ARN = re.compile(r"arn:[a-z-]+:sns:[a-z0-9-]+:[0-9]{12}:[A-Za-z0-9_-]+(\.fifo)?")


def name_at_aws(kind: Kind, name: str, *, prefix: str = "", is_fifo: bool = False) -> str:
    """Return a legal name as it is. Another one gets a hash, so that names which look alike stay different."""
    if kind == "exchange" and is_topic_arn(name):
        return name
    suffix = FIFO_SUFFIX if is_fifo else ""
    room = (MAX_QUEUE_NAME_LENGTH if kind == "queue" else MAX_TOPIC_NAME_LENGTH) - len(prefix) - len(suffix)
    legal = with_legal_characters(name)
    if legal != name or not 0 < len(name) <= room:
        ending = f"-{_hash(name)[:8]}"
        legal = legal[: room - len(ending)] + ending
    return prefix + legal + suffix


def is_topic_arn(name: str) -> bool:
    """Whether an exchange is named by the ARN of its topic. The connection's account and prefix then do not apply."""
    return _TOPIC_ARN.fullmatch(name) is not None


def name_in(text: str, prefix: str) -> str:
    """Return the name that is meant by what boto3 takes: a queue's URL, an ARN, or a name with `.fifo`."""
    found = re.fullmatch(r"(?:https?://.*/|arn:.*:)?([A-Za-z0-9_-]+)(?:\.fifo)?", text)
    if found is None or found[1] == text:
        return text
    return found[1].removeprefix(prefix)


def with_legal_characters(text: str) -> str:
    return _ILLEGAL.sub("-", text)


def group_id(key: str) -> str:
    """Return the MessageGroupId for an ordering key or a tenant."""
    return key if GROUP_ID.fullmatch(key) else _hash(key)


def _hash(text: str) -> str:
    return sha256(text.encode(errors="surrogatepass")).hexdigest()
