"""A project with the admin, on the database that `OFFICE_URL` names. `OFFICE_OPTIONS` are those of its backend."""

import os
import sys

from django.core.management import execute_from_command_line

if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "office.settings")
    execute_from_command_line(sys.argv)
