import csv
import os

import acemq

with (
    acemq.blocking.connect(os.environ["ACEMQ_URL"]) as mq,
    open("orders.csv", newline="") as file,
):
    mq.send_many("orders", list(csv.DictReader(file)))
