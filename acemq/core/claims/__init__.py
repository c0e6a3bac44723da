"""Idempotency claims as values: their keys, what they keep of a message, and the ports to their stores."""
