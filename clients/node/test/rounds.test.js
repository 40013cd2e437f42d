import assert from "node:assert/strict";
import { test } from "node:test";
import { LongRoundMonitor } from "../dist/rounds.js";

/** Polls once a second, while all 16 shards have rounds of the given age. Returns the seconds after `from` with a warning. */
function warningTimes(rounds, from, length, age) {
  return Array.from({ length }, (_, second) => second).filter((second) => {
    const now = (from + second) * 1000;
    const starts = new Map(Array.from({ length: 16 }, (_, shard) => [shard, now - age(second) * 1000]));
    return rounds.nextWarning(starts, undefined, now);
  });
}

test("the warning interval doubles up to ten minutes, and resets after a quiet period", () => {
  const rounds = new LongRoundMonitor("outbox");
  for (const from of [0, 4000]) {
    assert.deepEqual(warningTimes(rounds, from, 2200, (second) => second), [31, 61, 121, 241, 481, 961, 1561, 2161]);
  }
});

test("long batches share the warning interval", () => {
  assert.equal(warningTimes(new LongRoundMonitor("outbox"), 0, 3600, (second) => second % 51).length, 10);
});

test("a warning names the oldest round first", () => {
  const starts = new Map([[7, -40_000], [3, -3_600_000], [2, -1000], [1, -31_000]]);
  assert.match(new LongRoundMonitor("outbox").nextWarning(starts, undefined, 0), /^shard 3 of outbox: a round has run for 3600 s.*rounds: 1 \(31 s\), 7 \(40 s\)$/);
});
