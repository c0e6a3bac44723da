"""Two versions of one Avro schema."""

import json

ID = {"name": "id", "type": "string"}
CURRENCY = {"name": "currency", "type": "string", "default": "GBP"}
OLD, NEW = (json.dumps({"type": "record", "name": "Order", "fields": fields}) for fields in ([ID], [ID, CURRENCY]))
