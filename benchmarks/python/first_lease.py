"""Measures the CPU time that a sidecar uses from its start until its application has the first lease.

    python3 benchmarks/python/first_lease.py [--rounds N] [--millicores N] [--profile NAME] IMAGE[@CURVE]...

Each IMAGE is a copy of sidecar/target/image, made with "cp -a". The images take turns. Each sidecar has one Leader
lock on three Redis nodes with TLS, and a pod in a real API server. Needs Linux, and java, openssl, redis-server, etcd,
kube-apiserver and kubectl on the PATH. --millicores starves the sidecar with a CPU quota, and needs root.
CURVE is that of the Redis certificates: P-384 as for a new node set, or P-256. The profile has the Java
options: keys as for a pod with a Mutex lock, or elections.
"""

import argparse
import contextlib
import http.client
import json
import os
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INJECTED_POD = ROOT / "operator/src/test/resources/dev/holdfast/operator/webhook/scenarios/deployment-pod/expected.yaml"
CREATE_NODE_SET = """
import dev.holdfast.redlock.redis.*;
void main(String[] addresses) throws Exception {
    var nodes = Stream.of(addresses).map(NodeSet.Endpoint::parse).toList();
    var set = NodeSet.managed("cluster", "uid", nodes, Duration.ofSeconds(10), false, NodeSet.Security.none());
    NodeSetAdmin.create(set);
    NodeSetAdmin.loadFunctions(set);
}
"""


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


def wait_until(condition: Callable[[], object], interval: float = 0.02) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(interval)


def get(port: int, path: str) -> bytes:
    """Returns the body of a successful response, and otherwise nothing."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        try:
            connection.request("GET", path, headers={"Holdfast-Worker": "worker"})
            response = connection.getresponse()
            return response.read() if response.status == http.HTTPStatus.OK else b""
        except ConnectionError:
            return b""


def cpu_millis(pid: int) -> float:
    """Returns the user and system time of all threads. The clock's id is that of clock_getcpuclockid(3)."""
    return time.clock_gettime_ns(~pid << 3 | 2) / 1e6


@contextlib.contextmanager
def cpu_quota(millicores: int | None) -> Iterator[list[str]]:
    """Yields the words that run a command within the quota."""
    if millicores is None:
        yield []
        return
    is_version1 = Path("/sys/fs/cgroup/cpu").is_dir()
    group = Path("/sys/fs/cgroup/cpu" if is_version1 else "/sys/fs/cgroup") / f"holdfast-benchmark-{os.getpid()}"
    group.mkdir()
    try:
        (group / ("cpu.cfs_quota_us" if is_version1 else "cpu.max")).write_text(str(millicores * 100))
        yield ["/bin/sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]
    finally:
        group.rmdir()


class Testbed:
    """The servers, and the files that the kubelet mounts into the sidecar."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.api_port = free_port()
        self.pods = 0
        self.start_api_server()

    def run(self, command: str, *more: str, stdin: str = "") -> str:
        words = [*command.split(), *more]
        return subprocess.run(words, cwd=self.folder, input=stdin, capture_output=True, text=True, check=True).stdout

    def serve(self, command: str) -> None:
        quiet = subprocess.DEVNULL
        process = self.stack.enter_context(
            subprocess.Popen(command.split(), cwd=self.folder, stdout=quiet, stderr=quiet)
        )
        self.stack.callback(process.kill)

    def write(self, name: str, text: str) -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)

    def kubectl(self, command: str, stdin: str = "") -> str:
        server = f"--server=https://127.0.0.1:{self.api_port} --certificate-authority=api/apiserver.crt"
        return self.run(f"kubectl --kubeconfig=/dev/null {server} --token=token {command}", stdin=stdin)

    def is_api_server_ready(self) -> bool:
        with contextlib.suppress(subprocess.CalledProcessError):
            return bool(self.kubectl("get --raw /readyz") and self.kubectl("get namespace default"))
        return False

    def start_api_server(self) -> None:
        etcd = f"http://127.0.0.1:{free_port()}"
        self.serve(
            f"etcd --listen-client-urls={etcd} --advertise-client-urls={etcd}"
            f" --listen-peer-urls=http://127.0.0.1:{free_port()}"
        )
        self.run("openssl genrsa -out accounts.key 2048")
        self.write("tokens.csv", "token,admin,admin,system:masters\n")
        self.serve(
            f"kube-apiserver --etcd-servers={etcd} --bind-address=127.0.0.1 --secure-port={self.api_port}"
            " --advertise-address=127.0.0.1 --endpoint-reconciler-type=none --cert-dir=api --token-auth-file=tokens.csv"
            " --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key"
            " --service-account-issuer=benchmark --disable-admission-plugins=ServiceAccount"
        )
        wait_until(self.is_api_server_ready, 1)
        self.write("kubernetes/token", "token")
        self.write("kubernetes/ca.crt", (self.folder / "api/apiserver.crt").read_text())

    def start_node_set(self, image: Path, curve: str) -> dict[str, object]:
        """Starts three Redis nodes, and returns their part of a lock's file."""
        # The keys and extensions are those of the operator's CertificateAuthority.
        request = f"openssl req -x509 -noenc -newkey ec -pkeyopt ec_paramgen_curve:{curve}"
        self.run(f"{request} -subj /CN=CA -keyout ca.key -out ca.crt -addext keyUsage=critical,keyCertSign,cRLSign")
        self.run(
            f"{request} -subj /CN=Holdfast -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key"
            " -addext basicConstraints=critical,CA:FALSE -addext keyUsage=critical,digitalSignature"
            " -addext extendedKeyUsage=serverAuth -addext subjectAltName=DNS:localhost"
        )
        ports = {free_port(): free_port() for _ in range(3)}
        for plain, tls in ports.items():
            self.serve(
                f"redis-server --bind 127.0.0.1 --port {plain} --tls-port {tls} --tls-auth-clients no"
                " --tls-cert-file tls.crt --tls-key-file tls.key --tls-ca-cert-file ca.crt"
                " --user pod on >password ~* &* +@all"
            )
        self.write("Create.java", CREATE_NODE_SET)
        self.run("java -cp", str(image / "sidecar.jar"), "Create.java", *(f"127.0.0.1:{port}" for port in ports))
        name = f"set-{min(ports)}"
        self.write(f"credentials/{name}/ca.crt", (self.folder / "ca.crt").read_text())
        self.write(f"credentials/{name}/username", "pod")
        self.write(f"credentials/{name}/password", "password")
        return {
            "name": name,
            "uid": "uid",
            "maxLeaseDuration": "10s",
            "tls": True,
            "functions": True,
            "nodes": [f"localhost:{port}" for port in ports.values()],
            "clusterIPs": {"localhost": "127.0.0.1"},
        }

    def create_pod(self, nodes: dict[str, object]) -> dict[str, str]:
        """Creates a pod with a new lock, and returns the environment of its sidecar."""
        self.pods += 1
        pod = json.loads(self.kubectl("create -o json -f -", INJECTED_POD.read_text()))["metadata"]
        lock = {"lock": f"lock-{self.pods}", "mode": "Leader", "leaseDuration": "10s", "nodeSet": nodes}
        lock["idleUntil"] = "Asked"
        self.write(f"{pod['name']}/locks/lock-{self.pods}.json", json.dumps(lock))
        self.write("labels", 'app="till"\n')
        return {
            "HOLDFAST_CONFIG": str(self.folder),
            "HOLDFAST_LOCKS": str(self.folder / pod["name"] / "locks"),
            "HOLDFAST_SHARED_MEMORY": str(self.folder / pod["name"]),
            "HOLDFAST_POD": pod["name"],
            "HOLDFAST_POD_UID": pod["uid"],
            "HOLDFAST_NAMESPACE": "default",
            "HOLDFAST_PORT": str(free_port()),
            "HOLDFAST_HEALTH_PORT": str(free_port()),
            "KUBERNETES_SERVICE_HOST": "127.0.0.1",
            "KUBERNETES_SERVICE_PORT": str(self.api_port),
        }

    def measure(self, command: list[str], nodes: dict[str, object], probe_interval: float) -> dict[str, float]:
        """Acts as the kubelet until the startup probe passes, and then as an application that starts at once."""
        environment = self.create_pod(nodes)
        lock = f"lock-{self.pods}"
        poll = f"/v1/locks/{lock}?until=held&timeout=20s"
        condition = f"jsonpath={{.status.conditions[?(@.type=='holdfast.dev/{lock}')].status}}"
        began = time.monotonic()
        with (
            (self.folder / "sidecar.log").open("w") as log,
            subprocess.Popen(command, env=environment, stdout=log, stderr=log) as sidecar,
        ):
            try:
                wait_until(lambda: get(int(environment["HOLDFAST_HEALTH_PORT"]), "/startupz"), probe_interval)
                figures = {"CPU ms to probe": cpu_millis(sidecar.pid)}
                wait_until(lambda: json.loads(get(int(environment["HOLDFAST_PORT"]), poll))["held"])
                figures |= {"CPU ms to lease": cpu_millis(sidecar.pid), "s to lease": time.monotonic() - began}
                wait_until(lambda: self.kubectl(f"get pod {environment['HOLDFAST_POD']} -o {condition}") == "True")
                return figures | {"CPU ms to report": cpu_millis(sidecar.pid), "s to report": time.monotonic() - began}
            except TimeoutError as timeout:
                timeout.add_note((self.folder / "sidecar.log").read_text())
                raise
            finally:
                sidecar.kill()


def container_command(image: Path, profile: str) -> list[str]:
    app = image / "layer/app"
    options = (app / "java.args").read_text().replace("/app/", f"{app}/").splitlines()
    options.append(f"@{app}/profiles/{profile}/profile.args")
    return [str(image / "java/bin/java"), *options, "dev.holdfast.sidecar.SidecarMain"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rounds", type=int, default=11)
    parser.add_argument("--millicores", type=int)
    parser.add_argument("--profile", default="keys")
    parser.add_argument("images", nargs="+")
    arguments = parser.parse_args()
    samples: dict[str, list[dict[str, float]]] = {label: [] for label in arguments.images}
    with contextlib.ExitStack() as stack:
        testbed = Testbed(stack)
        prefix = stack.enter_context(cpu_quota(arguments.millicores))
        sidecars = {}
        for label in samples:
            path, _, curve = label.partition("@")
            image = Path(path).resolve()
            command = prefix + container_command(image, arguments.profile)
            sidecars[label] = command, testbed.start_node_set(image, curve or "P-384")
        for _ in range(arguments.rounds):
            for label, (command, nodes) in sidecars.items():
                # The kubelet probes once a second, in which a starved sidecar gets 50 ms of CPU.
                samples[label].append(testbed.measure(command, nodes, 1 if prefix else 0.05))
    for label, taken in samples.items():
        print(label)
        for name in taken[0]:
            values = [sample[name] for sample in taken]
            print(f"  {name}: median {statistics.median(values):.4g}, {min(values):.4g} to {max(values):.4g}")


if __name__ == "__main__":
    main()
