from datetime import timedelta
from pathlib import Path

from clients import pdf

from acemq.jobs import Jobs

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("invoice.render.v1", process=True, timeout=timedelta(minutes=2))
def render_invoice(invoice_id: int) -> None:
    Path(f"invoice-{invoice_id}.pdf").write_bytes(pdf.render(invoice_id))
