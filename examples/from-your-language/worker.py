#!/usr/bin/env python3
"""Works whenever this pod leads."""

import holdfast


def write_reports(lease: holdfast.Lease) -> None:
    while True:
        print(f"report with token {lease.fencing_token}", flush=True)
        lease.sleep(1)


holdfast.Client().lead("reports", write_reports)
