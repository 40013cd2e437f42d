from collections.abc import Callable

from holdfast._rounds import LongRoundMonitor


def warning_times(rounds: LongRoundMonitor, start: int, length: int, age: Callable[[int], int]) -> list[int]:
    """Polls once a second, while all 16 shards have rounds of the given age. Returns the seconds with a warning."""
    return [
        second
        for second in range(length)
        if rounds.next_warning(dict.fromkeys(range(16), start + second - age(second)), 0, start + second)
    ]


def test_warning_interval_doubles_up_to_ten_minutes_and_resets_after_a_quiet_period() -> None:
    rounds = LongRoundMonitor("outbox")
    for start in (0, 4000):
        assert warning_times(rounds, start, 2200, lambda second: second) == [31, 61, 121, 241, 481, 961, 1561, 2161]


def test_long_batches_share_the_warning_interval() -> None:
    assert len(warning_times(LongRoundMonitor("outbox"), 0, 3600, lambda second: second % 51)) == 10


def test_warning_names_the_oldest_round_first() -> None:
    warning = LongRoundMonitor("outbox").next_warning({7: -40, 3: -3600, 2: -1, 1: -31}, 0, 0) or ""
    assert warning.startswith("shard 3 of outbox: a round has run for 3600 s")
    assert warning.endswith("rounds: 1 (31 s), 7 (40 s)")
