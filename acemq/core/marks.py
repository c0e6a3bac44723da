"""The marks of unset fields in a JSON body. `acemq.codec.unset_fields` writes them."""

MARK = b" \t"
MARKED = b'":' + MARK


def without_marks(body: bytes) -> bytes:
    """Return a body without the marks of unset fields, as versions up to 0.2 have written and hashed it."""
    return body.replace(MARKED, b'":') if body.startswith((b"{", b"[")) else body
