"""No models. Django sends the signals of `migrate` only for an app that has this module."""
