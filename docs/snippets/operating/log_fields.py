import logging

from acemq import LogContext

handler = logging.StreamHandler()
handler.addFilter(LogContext())
logging.basicConfig(
    level=logging.INFO,
    format="%(message)s [%(queue)s %(message_id)s attempt %(attempt)d]",
    handlers=[handler],
)
