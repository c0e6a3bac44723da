import os

from acemq import App, ClaimCheckCodec, FilePayloadStore, JsonCodec

store = FilePayloadStore(os.environ["PAYLOAD_FOLDER"])
app = App(name="scans", codec=ClaimCheckCodec(JsonCodec(), store))
