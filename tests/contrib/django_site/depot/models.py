from django.db import models


class Parcel(models.Model):
    label = models.CharField(max_length=200)


def labels():
    return list(Parcel.objects.order_by("id").values_list("label", flat=True))
