"""Runs Redis and the sidecars of two pods, with `./holdfast local`."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping

from .manual import ROOT
from .ports import free_port

# FrameworksTest sets this, because the launcher would start a second Maven build inside the first.
CLASS_PATH = os.environ.get("HOLDFAST_CLASS_PATH")
JDK = pathlib.Path(os.environ["JAVA_HOME"])
START_TIMEOUT_SECONDS = 300  # The launcher may have to build first.


@contextlib.contextmanager
def sidecars(folder: pathlib.Path, locks: Mapping[str, Mapping[str, object]]) -> Iterator[list[str]]:
    """Yields the URL of each sidecar. `locks` has the spec of each DistributedLock."""
    kind = {"apiVersion": "holdfast.dev/v1alpha1", "kind": "DistributedLock"}
    resources = [json.dumps({**kind, "metadata": {"name": name}, "spec": dict(spec)}) for name, spec in locks.items()]
    (folder / "locks.yaml").write_text("\n---\n".join(resources))
    launcher = [str(ROOT / "holdfast")]
    if CLASS_PATH:
        launcher = [str(JDK / "bin/java"), f"-Dholdfast.home={ROOT}", "-cp", CLASS_PATH, "dev.holdfast.local.LocalMain"]
    port, log = free_port((0, 1, 9, 10, 11)), folder / "local.log"
    with log.open("w") as output:
        command = [*launcher, "local", "--pods=2", f"--port={port}", "-f", str(folder / "locks.yaml")]
        local = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        deadline = time.monotonic() + START_TIMEOUT_SECONDS
        # A sidecar listens seconds before it responds, and a request that waits that long uses up most of its lease.
        while "Ctrl-C stops everything" not in log.read_text():
            assert local.poll() is None and time.monotonic() < deadline, log.read_text()
            time.sleep(0.1)
        # The launcher's live table polls each of hundreds of locks, which would take a sixth of the tests' CPU time.
        local.send_signal(signal.SIGSTOP)
        yield [f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 10}"]
    finally:
        local.terminate()
        local.send_signal(signal.SIGCONT)
        local.wait()
