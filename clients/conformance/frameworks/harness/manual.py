"""Reads samples from the pages and the examples, so that the text that users copy is the text that runs."""

import pathlib
import re
import textwrap

ROOT = pathlib.Path(__file__).parents[4]

# The path and the text of each sample that a table has read. The completeness test compares them with the manual.
taken: set[tuple[str, str]] = set()

_FENCED = r"^(?P<margin> *)```.*\n(?P<fenced>(?:.*\n)*?)(?P=margin)```"
_INDENTED = r"(?<=\n\n)(?P<indented>(?: {4}(?! *```).*\n|\n(?= {4}))+)"


def blocks(page: str) -> list[str]:
    """Returns the fenced and the indented code blocks of a Markdown page."""
    matches = re.finditer(f"{_FENCED}|{_INDENTED}", (ROOT / page).read_text(), re.MULTILINE)
    return [textwrap.dedent(match["fenced"] or match["indented"] or "") for match in matches]


def statements(code: str) -> list[str]:
    """Splits code at each blank line that an unindented line follows."""
    return [part + "\n" for part in re.split(r"\n\n+(?=\S)", code.strip("\n"))]


def block(page: str, containing: str) -> str:
    """Returns the only code block of a page that contains this text."""
    return _take(page, containing, blocks(page))


def statement(page: str, containing: str) -> str:
    """Returns the only part of a page's code blocks, between blank lines, that contains this text."""
    return _take(page, containing, [part for code in blocks(page) for part in statements(code)])


def source(path: str) -> str:
    """Returns the text of a file of the repository."""
    text = (ROOT / path).read_text()
    taken.add((path, text))
    return text


def edit(sample: str, old: str, new: str) -> str:
    """Replaces a placeholder for the user's work, or a schedule. Fails if the sample no longer contains it."""
    assert old in sample, f"{old!r} is not in this sample:\n{sample}"
    return sample.replace(old, new)


def indent(sample: str, spaces: int = 4) -> str:
    return textwrap.indent(sample, " " * spaces)


def _take(page: str, containing: str, candidates: list[str]) -> str:
    found = [text for text in candidates if containing in text]
    assert len(found) == 1, f"{len(found)} samples of {page} contain {containing!r}; name a text that only one has"
    taken.add((page, found[0]))
    return found[0]
