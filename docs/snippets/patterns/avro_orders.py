from pathlib import Path

from shop_db import engine

from acemq import AvroCodec, DbSchemaRegistry

registry = DbSchemaRegistry(engine)
codec = AvroCodec.registered(registry, "orders", Path("order.avsc"))
