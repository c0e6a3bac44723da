"""The commands that `manage.py` gets, and the code that they share."""
