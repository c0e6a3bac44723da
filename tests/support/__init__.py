"""Helpers, fixtures and plugins that the tests of several folders share."""
