from django.db import models


class Deposit(models.Model):
    account = models.CharField(max_length=50)
    cents = models.IntegerField()


class Booking(models.Model):
    account = models.CharField(max_length=50)
    cents = models.IntegerField()
    confirmed = models.BooleanField(default=False)
