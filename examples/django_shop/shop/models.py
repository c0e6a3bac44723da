from django.db import models


class Order(models.Model):
    number = models.CharField(primary_key=True, max_length=40)
    shipped_at = models.DateTimeField(null=True)
    invoice = models.CharField(max_length=10, default="none")
