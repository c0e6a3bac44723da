"""The alert rules and the dashboard in `monitoring/`."""
