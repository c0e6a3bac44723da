"""The core: messages as values, the ports, and the way from a payload to a broker and back to a handler."""
