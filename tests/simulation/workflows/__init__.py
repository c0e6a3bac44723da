"""Drawn workflows, whose effects under kills and replays are compared with those of one run without any."""
