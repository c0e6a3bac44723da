"""fixtures/wire/CONTRACT.md section 11: how an encrypted body is laid out, and what is refused about one."""

from typing import Any

from acemq.codec import BytesCodec, EncryptedCodec, Keyring
from acemq.errors import DecryptError
from tests.wire.suite import Suite, Values

ENCRYPTED = Suite("encrypted")

KEY = bytes(range(32))


def _codec(keys: dict[str, str], current: str) -> EncryptedCodec:
    return EncryptedCodec(BytesCodec(), Keyring({i: bytes.fromhex(k) for i, k in keys.items()}, current=current))


@ENCRYPTED.op("seal")
def seal(given: Values) -> Values:
    codec = _codec({given["key_id"]: given["key_hex"]}, given["key_id"])
    body = codec.seal(bytes.fromhex(given["plaintext_hex"]), bytes.fromhex(given["nonce_hex"]))
    return {"body_hex": body.hex(), "content_type": codec.content_type}


@ENCRYPTED.back("seal")
def opened_again(given: Values, expect: Values) -> None:
    codec = _codec({given["key_id"]: given["key_hex"]}, given["key_id"])
    body = bytes.fromhex(expect["body_hex"])
    assert codec.decode(body, bytes).hex() == given["plaintext_hex"]
    fresh = codec.encode(bytes.fromhex(given["plaintext_hex"]))
    assert fresh != body, "a nonce of its own"
    assert (len(fresh), fresh[: -len(body) + 3]) == (len(body), body[: -len(body) + 3])
    assert codec.decode(fresh, bytes).hex() == given["plaintext_hex"]


@ENCRYPTED.op("open")
def open_(given: Values) -> Values:
    keys: dict[str, str] = given["keyring"]
    body = bytes.fromhex(given["body_hex"])
    try:
        plaintext: Any = _codec(keys, next(iter(keys))).decode(body, bytes)
    except DecryptError as error:
        named = "nobody" if error.key_id == "nobody" and "'nobody'" in str(error) else str(error)
        return {"error": error, "text_contains": named}
    return {"plaintext_hex": plaintext.hex(), "key_id": EncryptedCodec.key_id_of(body)}


@ENCRYPTED.op("key_id_of")
def key_id_of(given: Values) -> Values:
    return {"key_id": EncryptedCodec.key_id_of(bytes.fromhex(given["body_hex"]))}


@ENCRYPTED.op("can_decode")
def can_decode(given: Values) -> Values:
    return {"can": EncryptedCodec(BytesCodec(), Keyring({"k": KEY}, current="k")).can_decode(given["content_type"])}
