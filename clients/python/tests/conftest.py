import pytest

from holdfast.testing import InMemoryLocks


@pytest.fixture
def locks():
    with InMemoryLocks() as locks:
        yield locks
