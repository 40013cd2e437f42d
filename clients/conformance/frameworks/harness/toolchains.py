"""Turns a row's files into something that runs: adds the stand-ins and the clients, and compiles."""

import os
import pathlib
import re
import shutil
import subprocess
import threading
from collections.abc import Mapping, Sequence

from .manual import ROOT
from .row import Row
from .sidecars import CLASS_PATH, JDK

STAND_INS = pathlib.Path(__file__).parents[1] / "stand-ins"
GO_CLIENT = "github.com/holdfast-dev/holdfast/clients/go"
GO_MOD = f"module sample\n\ngo 1.27\n\nrequire {GO_CLIENT} v0.0.0\n\nreplace {GO_CLIENT} => .\n"
QUICK_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]


class Toolchains:
    """Runs one compiler or installer at a time, so that builds do not starve the running trials. It is thread-safe."""

    def __init__(self, folder: pathlib.Path) -> None:
        self._folder = folder
        self._lock = threading.RLock()
        self._node_modules: dict[tuple[str, ...], pathlib.Path] = {}

    def build(self, folder: pathlib.Path, files: Mapping[str, str], row: Row, lock_suffix: str) -> dict[str, str]:
        """Writes and builds the files, and returns the environment variables that they need."""
        suffixes = _write(folder, files)
        path = [str(folder), str(JDK / "bin"), os.environ["PATH"]]
        environment = {"TMPDIR": str(folder), "NO_PROXY": "127.0.0.1", "no_proxy": "127.0.0.1"}
        if any("holdfast-run" in text for text in [row.command, *files.values()]):
            path.insert(1, str(self.holdfast_run().parent))
        if suffixes & {".js", ".mjs", ".cjs"}:
            (folder / "node_modules").symlink_to(self.node_modules(row.npm))
        if suffixes & {".go", ".java", ".cs"}:
            self._copy_compiled(folder, files, lock_suffix)
        if ".java" in suffixes:
            environment |= {"CLASSPATH": f"{self._java_client()}:{folder}", "JDK_JAVA_OPTIONS": " ".join(QUICK_JVM)}
        return environment | {"PATH": ":".join(path)}

    def node_modules(self, packages: Sequence[str]) -> pathlib.Path:
        """Returns a folder with these packages and the Node client."""
        with self._lock:
            if not self._node_modules:
                self._run([ROOT / "clients/node/build"], ROOT)
            if (key := tuple(packages)) not in self._node_modules:
                folder = self._folder / f"node-{len(self._node_modules)}"
                folder.mkdir(exist_ok=True)
                (folder / "package.json").write_text("{}")
                if packages:
                    options = ["--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"]
                    self._run(["npm", "install", *options, *packages], folder)
                client = folder / "node_modules/@holdfast-dev/client"
                shutil.copytree(ROOT / "clients/node/dist", client / "dist")
                shutil.copy(ROOT / "clients/node/package.json", client)
                shutil.copytree(ROOT / "clients/node/node_modules/undici", client / "node_modules/undici")
                self._node_modules[key] = folder / "node_modules"
            return self._node_modules[key]

    def holdfast_run(self) -> pathlib.Path:
        binary = self._folder / "bin/holdfast-run"
        with self._lock:
            if not binary.exists():
                self._run(["go", "build", "-o", binary], ROOT / "clients/go/cmd/holdfast-run")
        return binary

    def _copy_compiled(self, folder: pathlib.Path, files: Mapping[str, str], lock_suffix: str) -> None:
        """Shares one build among trials whose files differ only in the suffix of their locks.

        The build has a placeholder of the same length, which is replaced in each copy. .NET stores strings as UTF-16.
        """
        placeholder = re.sub(r"\d", "X", lock_suffix)
        output = self._compile(
            frozenset((name, text.replace(lock_suffix, placeholder)) for name, text in files.items())
        )
        for file in output.iterdir():
            content = file.read_bytes()
            for encoding in ("utf-8", "utf-16-le"):
                content = content.replace(placeholder.encode(encoding), lock_suffix.encode(encoding))
            _write_executable(folder / file.name, content)

    def _compile(self, files: frozenset[tuple[str, str]]) -> pathlib.Path:
        folder = self._folder / f"sources-{hash(files)}"
        output = self._folder / f"compiled-{hash(files)}"
        with self._lock:
            if output.exists():
                return output
            suffixes = _write(folder, dict(files))
            if ".go" in suffixes:
                go_mod = dict(files).get("go.mod", GO_MOD)
                (folder / "go.mod").write_text(re.sub(rf"({GO_CLIENT} =>) \S+", rf"\1 {ROOT}/clients/go", go_mod))
                self._run(["go", "build", "-mod=mod", "-buildvcs=false", "-ldflags=-s -w", "-o", "bin/app"], folder)
            elif ".java" in suffixes:
                self._javac(str(self._java_client()), folder / "bin", [*folder.rglob("*.java")])
            else:
                self._run(["dotnet", "build", "--disable-build-servers", "-p:RunAnalyzers=false", "-o", "bin"], folder)
            return (folder / "bin").rename(output)

    def _java_client(self) -> pathlib.Path:
        classes = self._folder / "java-client"
        with self._lock:
            if not classes.exists():
                sources = (ROOT / "clients/java/src/main/java").rglob("*.java")
                annotations = CLASS_PATH or ":".join(map(str, ROOT.glob("local/target/lib/jspecify*.jar")))
                self._javac(annotations, classes, [file for file in sources if file.name != "module-info.java"])
        return classes

    def _javac(self, class_path: str, output: pathlib.Path, sources: Sequence[pathlib.Path]) -> None:
        options = [*(f"-J{option}" for option in QUICK_JVM), "-proc:none", "-cp", class_path]
        self._run([JDK / "bin/javac", *options, "-d", output, *sources], ROOT)

    def _run(self, command: Sequence[str | pathlib.Path], folder: pathlib.Path) -> None:
        with self._lock:
            environment = os.environ | {"CGO_ENABLED": "0"}
            result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        if result.returncode:
            raise RuntimeError(f"{command[0]} failed in {folder}:\n{result.stdout}{result.stderr}")


def _write(folder: pathlib.Path, files: Mapping[str, str]) -> set[str]:
    """Writes the files and the stand-ins for their languages, and returns the files' suffixes."""
    suffixes = {pathlib.Path(name).suffix for name in files}
    folder.mkdir(exist_ok=True)
    for stand_in in STAND_INS.iterdir():
        if stand_in.is_file() and stand_in.suffix in {"", ".py", ".mjs", *suffixes}:
            _write_executable(folder / stand_in.name, stand_in.read_bytes())
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        _write_executable(folder / name, text.encode())
    return suffixes


def _write_executable(file: pathlib.Path, content: bytes) -> None:
    """Writes the file in another process.

    If this process opened it, a child that another thread starts meanwhile would inherit the descriptor until its own
    exec. Running the file would then fail with "Text file busy".
    """
    subprocess.run(["sh", "-c", 'cat >"$0" && chmod 755 "$0"', file], input=content, check=True)
