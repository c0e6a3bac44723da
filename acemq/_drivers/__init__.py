"""Connections to SQL databases, Redis and AWS, which transports and stores share, and those of Django."""
