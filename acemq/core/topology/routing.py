"""Routing keys and the patterns of topic exchanges."""


def matches(pattern: str, key: str) -> bool:
    """Whether a topic pattern matches, exactly as RabbitMQ does it.

    Words stand between dots and may be empty; an empty key has none. `*` is one word, `#` any number.
    """
    return _match(_words(pattern), _words(key))


def _words(text: str) -> list[str]:
    return text.split(".") if text else []


def _match(pattern: list[str], words: list[str]) -> bool:
    # Row by row over the pattern: linear in pattern × key; backtracking would be exponential in the number of '#'.
    reached = [True] + [False] * len(words)
    for part in pattern:
        if part == "#":
            for i in range(1, len(reached)):
                reached[i] = reached[i] or reached[i - 1]
        else:
            reached = [False, *(here and part in ("*", word) for here, word in zip(reached, words, strict=False))]
    return reached[-1]
