#!/usr/bin/env python3
"""Works on one order, as the only process in all pods: keyed.py ORDER"""

import sys

import holdfast

with holdfast.Client().key("orders", sys.argv[1], wait=60) as lease:
    print(f"{lease.fence} with token {lease.fencing_token}", flush=True)
    lease.sleep(1)
