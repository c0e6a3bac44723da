"""The process of a worker, for `acemq run` and `acemq jobs work`."""
