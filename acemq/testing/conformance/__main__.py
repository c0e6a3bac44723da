"""`python -m acemq.testing.conformance table *.json`: print reports as one table."""

import io
import json
import sys
from pathlib import Path

from acemq.testing.conformance.guarantees import ROWS, scenarios_table, table
from acemq.testing.conformance.jobs.guarantees import JOB_ROWS
from acemq.testing.conformance.report import rows_of


def main(arguments: list[str]) -> int:
    match arguments:
        case ["table", *paths] if paths:
            output: object = sys.stdout
            if isinstance(output, io.TextIOWrapper):
                output.reconfigure(encoding="utf-8")  # the output is Markdown for a file
            reports = [json.loads(Path(path).read_bytes()) for path in paths]
            for rows in (ROWS, JOB_ROWS):
                if of_kind := [report for report in reports if rows_of(report) is rows]:
                    print(table(of_kind, rows), scenarios_table(rows), sep="\n\n")
            return 0
        case _:
            print("usage: python -m acemq.testing.conformance table REPORT.json …", file=sys.stderr)
            return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
