"""A gap: messages of an ordered queue that the broker has deleted unread.

The transport delivers a stand-in in their place. It cannot be decoded, so it halts the partition or is parked.
"""

GAP_CONTENT_TYPE = "application/vnd.acemq.gap"
"""Marks a stand-in, whose body says what is missing."""

NO_DEPLOY_HELPS = "No deploy brings them back, and the retention still runs for the messages behind them"
"""Ends the error of a halt at a gap."""
