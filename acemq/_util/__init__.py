"""Helpers that know nothing of messages: asyncio, checks of arguments, URLs."""
