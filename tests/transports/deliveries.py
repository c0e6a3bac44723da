"""Reads the deliveries that a transport returns."""


def bodies(deliveries):
    return [each.body for each in deliveries]
