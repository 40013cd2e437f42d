"""Each sample that uses a lock is a row of the table, or has an entry in exemptions.py."""

import fnmatch
import pathlib
import re
import subprocess

import pytest
from exemptions import EXEMPTIONS
from harness import ROOT, manual
from harness.table import load_rows

USES_A_LOCK = re.compile(
    r"""/v1(\.0-alpha1)?/(un)?(lock|lease)                  # the HTTP API
    | holdfast-run\b.*\W--\W | holdfast\.dev/start          # unchanged programs
    | \.(lead|leader|once|keys?|(try_?)?with_?keys?|(run_?)?shards|(try_?)?acquire)(async)?\(  # the clients
    | @Locked | @LeaderOnly | OnGrantedEvent | @SchedulerLock | LockProvider
    | holdfastctrl\. | Redlock\. | FencedDataSource | database\.run\( | \bfence\b""",
    re.IGNORECASE | re.VERBOSE,
)
NOT_FOR_USERS = ("benchmarks/", "compatibility/", "e2e/", "CHANGELOG.md")
NO_PROGRAM = {".gitignore", ".md", ".mod", ".sum", ".json", ".xml", ".txt"}


def files(*patterns):
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", *patterns]
    return [path for path in subprocess.check_output(command, cwd=ROOT, text=True).split() if (ROOT / path).exists()]


def samples():
    """Yields the path and the text of each statement that uses a lock, and of each program of the examples."""
    for page in files("*.md"):
        if not page.startswith(NOT_FOR_USERS):
            for block in manual.blocks(page):
                yield from ((page, text) for text in manual.statements(block) if USES_A_LOCK.search(text))
    for path in files("examples"):
        text, suffix = (ROOT / path).read_text(), "." + path.rpartition(".")[2]
        if "holdfast.dev/locks" in text if suffix == ".yaml" else suffix not in NO_PROGRAM:
            yield path, text


def is_row(path, text):
    """A page may also show a file of the examples that a row runs."""
    return any(text.strip() in taken for origin, taken in manual.taken if origin == path or not origin.endswith(".md"))


def applies(exemption, path, text):
    return fnmatch.fnmatch(path, exemption.path) and exemption.containing in text


@pytest.fixture(scope="module")
def without_row():
    load_rows()
    return [sample for sample in samples() if not is_row(*sample)]


def test_every_sample_is_a_row_or_exempt(without_row):
    missing = [
        f"{path}: {text[:150]!r}"
        for path, text in without_row
        if not any(applies(exemption, path, text) for exemption in EXEMPTIONS)
    ]
    assert not missing, "add a row for each of these, or an entry to exemptions.py:\n" + "\n".join(missing)


def test_every_exemption_is_needed(without_row):
    assert [each for each in EXEMPTIONS if not any(applies(each, *sample) for sample in without_row)] == []


def test_every_test_that_an_exemption_names_exists():
    named = {name for each in EXEMPTIONS for name in re.findall(r"\b(?:[A-Z]\w+Test|test_\w+|\w+_test)\b", each.reason)}
    assert named - {pathlib.Path(path).stem for path in files()} == set()
