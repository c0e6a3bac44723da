import os

from acemq import App, EncryptedCodec, JsonCodec, Keyring

key = bytes.fromhex(os.environ["PAYLOAD_KEY"])  # 32 bytes
keys = Keyring({"2027-01": key}, current="2027-01")
app = App(name="salaries", codec=EncryptedCodec(JsonCodec(), keys))
