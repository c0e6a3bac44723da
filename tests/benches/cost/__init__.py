"""Programs that count the Python calls and round trips of a service, on acemq and written by hand."""
