"""Loads the rows of all topics."""

import importlib
import pathlib

from .row import Row


def load_rows() -> dict[str, Row]:
    """Returns each row of the folder `rows`, by its topic and name."""
    rows: dict[str, Row] = {}
    for table in sorted((pathlib.Path(__file__).parents[1] / "rows").glob("*.py")):
        for row in importlib.import_module(f"rows.{table.stem}").ROWS:
            assert rows.setdefault(f"{table.stem}-{row.name}", row) is row, f"two rows are named {row.name}"
    return rows
