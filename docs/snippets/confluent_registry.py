from hashlib import sha256
from typing import Any
from urllib.parse import quote

import httpx

from acemq import Schema, SchemaNotFoundError

NO_SUCH_SCHEMA = 40403


class ConfluentRegistry:
    def __init__(self, client: httpx.AsyncClient) -> None:
        self.client = client

    async def register(
        self, subject: str, kind: str, definition: str
    ) -> Schema:
        path = f"/subjects/{quote(subject, safe='')}/versions"
        response = await self.client.post(path, json={"schema": definition})
        if response.is_error:  # 409: not compatible with the subject
            raise RuntimeError(f"{response.status_code}: {response.text}")
        return schema(response.json()["id"], kind, definition)

    async def by_id(self, id: int) -> Schema:
        found = await self.fetch(id)
        kind = found.get("schemaType", "AVRO")
        if kind == "AVRO" and found.get("references"):
            # This format includes the schemas that one refers to.
            # Many registries refuse it, so ask only where it is needed.
            found = await self.fetch(id, format="resolved")
        return schema(id, kind, found["schema"])

    async def fetch(self, id: int, **params: str) -> Any:
        response = await self.client.get(f"/schemas/ids/{id}", params=params)
        # Another 404 may come from a proxy, and must not park messages.
        if (
            response.is_error
            and response.json()["error_code"] == NO_SUCH_SCHEMA
        ):
            raise SchemaNotFoundError(id=id)
        return response.raise_for_status().json()


def schema(id: int, kind: str, definition: str) -> Schema:
    """A codec needs neither the subject nor the version."""
    fingerprint = sha256(definition.encode()).hexdigest()
    return Schema(id, "", 0, kind, definition, fingerprint)
