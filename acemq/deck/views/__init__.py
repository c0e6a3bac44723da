"""The views. Each reads through `acemq.ops`, and changes nothing."""
