from django.db import models


class Order(models.Model):
    number = models.CharField(max_length=50, unique=True)
    shipped = models.BooleanField(default=False)
