"""The bank of the manual, with further handlers, on the database that `DEPOT_URL` names."""
