from django.dispatch import Signal

pre_migrate: Signal
post_migrate: Signal
