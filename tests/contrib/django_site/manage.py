"""The Django project of the tests, on the database that `DEPOT_URL` names. `DEPOT_OPTIONS` are those of its backend."""

import os
import sys

from django.core.management import execute_from_command_line

if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "depot.settings")
    execute_from_command_line(sys.argv)
