"""The version of acemq. It stands below all modules that report it."""

__version__ = "0.10.0.dev0"
