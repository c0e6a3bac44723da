"""A shop whose tasks ship its orders. It needs Django 6 and `acemq[sql,cli]`.

python manage.py migrate
python manage.py acemq_worker
python manage.py runserver        then: curl -X POST localhost:8000/orders/o-1
python manage.py test
"""

import os
import sys

from django.core.management import execute_from_command_line

if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
    execute_from_command_line(sys.argv)
