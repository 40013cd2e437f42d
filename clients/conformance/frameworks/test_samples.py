"""Runs each row of the table in each scenario. README.md says how to add a row."""

import pytest
from harness.row import SCENARIOS
from harness.table import load_rows


@pytest.mark.parametrize("scenario", SCENARIOS)
@pytest.mark.parametrize("row", [pytest.param(row, id=name) for name, row in load_rows().items()])
def test_sample(row, scenario, outcome):
    outcome.result()
